// SPDX-License-Identifier: Apache-2.0
// The packet filter between the bridge and the host's other interfaces, as nftables commands for
// the table of masquerade.h. A drop there holds whatever other firewalls accept. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/ip_addr.h"

namespace weft::linux_net {

// All of one family. In each list of prefixes, no two overlap.
struct ForwardRules {
  Family family = Family::ipv4;
  std::string bridge;

  // Into the mesh, which includes the bridge's own addresses.
  std::vector<IpNet> addresses{};  // of the bridge, with their subnets; none: nothing is filtered
  std::vector<std::string> local_bridges{};
  std::map<std::string, std::vector<IpNet>> admitted{};  // sources by interface; "": by any

  // Out of the mesh.
  std::vector<IpNet> masqueraded_from{}, masqueraded_to{};
  std::vector<IpNet> unmasqueraded_from{}, unmasqueraded_to{};  // exceptions to those
};

// Drops what is not admitted, except replies and packets for published ports. It replaces only its
// own chains, so it can also be loaded alone, at boot.
std::string render_inbound_filter(const ForwardRules& rules);
// NAT skips packets that belong to no tracked connection, such as a late FIN. This drops them, or
// they would leave with a container's address.
std::string render_invalid_filter(const ForwardRules& rules);

}  // namespace weft::linux_net
