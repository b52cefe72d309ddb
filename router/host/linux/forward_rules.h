// SPDX-License-Identifier: Apache-2.0
// The packet filter between the bridge and the host's other interfaces, as nftables commands for
// the table of masquerade.h. A drop there holds whatever other firewalls accept. Pure.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"

namespace weft::linux_net {

// Docker names a network's bridge so, followed by the start of its ID.
inline constexpr std::string_view kDockerBridgePrefix = "br-";

// Each rule that drops has one of these reasons as its comment.
inline constexpr std::string_view kNotAdmitted = "not_admitted", kForgedSource = "forged_source",
                                  kFromDocker = "docker_network", kClusterIp = "cluster_ip",
                                  kInvalidState = "invalid_state";
inline constexpr std::array kFilterDropReasons{kNotAdmitted, kForgedSource, kFromDocker, kClusterIp,
                                               kInvalidState};
// It has one such rule for each of Docker's bridges.
inline constexpr const char* kDockerDropChain = "from_docker";
inline constexpr std::array kFilterDropChains{"inbound",    "forged",      kDockerDropChain,
                                              "refuse_dns", "cluster_ips", "skipped_by_nat"};

// All of one family. In each list of prefixes, no two overlap.
struct ForwardRules {
  Family family = Family::ipv4;
  std::string bridge;
  bool counts_drops = true;

  // Into the mesh, which includes the bridge's own addresses.
  std::vector<IpNet> addresses{};  // of the bridge, with their subnets; none: nothing is filtered
  bool filters_only_docker = false;
  std::vector<std::string> admitted_devices{};
  std::vector<std::string> docker_bridges{};
  std::vector<IpNet> listed{};  // sources that may enter by any interface, even Docker's
  std::map<std::string, std::vector<IpNet>> admitted{};  // other sources by interface; "": by any
  std::vector<IpNet> container_ranges{};
  std::vector<std::string> unmasqueraded_devices{};  // where containers arrive with their addresses
  std::vector<IpNet> cluster_ips{};
  bool rejects_dns = false;

  // Out of the mesh.
  std::vector<IpNet> masqueraded_from{}, masqueraded_to{};
  std::vector<IpNet> unmasqueraded_from{}, unmasqueraded_to{};  // exceptions to those
};

// Drops what is not admitted, except replies and packets for published ports. It replaces only its
// own chains, so it can also be loaded alone, at boot. After a rollback, an older release loads it,
// so it must use only the syntax that those know.
std::string render_inbound_filter(const ForwardRules& rules);
// The rest of that filter, which only weaver loads.
std::string render_inbound_additions(const ForwardRules& rules);
// NAT skips packets that belong to no tracked connection, such as a late FIN. This drops them, or
// they would leave with a container's address.
std::string render_invalid_filter(const ForwardRules& rules);

}  // namespace weft::linux_net
