// SPDX-License-Identifier: Apache-2.0
// The subnets of this host's other container networks: those of bridges that lead to no network
// card.
#pragma once

#include <string_view>
#include <vector>

#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"

namespace weft::linux_net {

// A bridge with any other port than a veth or TAP device may be part of a LAN. Pure.
std::vector<IpNet> container_subnets(const std::vector<Link>& links,
                                     const std::vector<IfAddr>& addresses, std::string_view except);

struct LocalSources {
  std::vector<IpAddr> own;        // the host's addresses
  std::vector<IpNet> containers;  // container_subnets()
};
// Of this host; empty if the kernel does not tell.
LocalSources local_sources(std::string_view except);

}  // namespace weft::linux_net
