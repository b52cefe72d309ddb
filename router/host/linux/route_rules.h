// SPDX-License-Identifier: Apache-2.0
// The nftables table of subnet routes and exit hosts, as text. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"

namespace weft::linux_net {

inline constexpr std::string_view kRoutesNftTable = "weft_routes";
// On connections that came to a container from outside the mesh: replies leave the way they came.
inline constexpr std::uint32_t kInboundMark = 0x1000;

struct RouteRules {  // all of one family
  std::string bridge;
  IpNet range;                           // of containers
  std::vector<IpNet> routed;             // into the overlay
  std::vector<IpNet> served;             // this host is their gateway
  std::vector<IpNet> unmasqueraded;      // destinations
  std::vector<IpNet> untracked;          // whose replies reach containers past connection tracking
  std::vector<std::uint16_t> udp_ports;  // weaver's
  std::vector<IpNet> kept_into_mesh;     // see keep_sources_rule()
  bool exit = false;                     // containers use an exit host
  int mss = 0;                           // that fits every path through the mesh

  // Destinations for which packets from the bridge may leave by no other interface. In each list,
  // no two prefixes overlap.
  struct Guard {
    std::vector<IpNet> to, except;
  };
  Guard subnet_guard, exit_guard;
  // By the index of an interface with a default route: routed networks that are not behind it.
  std::map<int, std::vector<IpNet>> not_behind;
};

// The commands that replace the table, as one transaction.
std::string render_route_rules(const RouteRules& rules);

}  // namespace weft::linux_net
