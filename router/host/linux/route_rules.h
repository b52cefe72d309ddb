// SPDX-License-Identifier: Apache-2.0
// The nftables table of subnet routes and exit hosts, as text. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ip_addr.h"
#include "base/mac.h"

namespace weft::linux_net {

inline constexpr std::string_view kRoutesNftTable = "weft_routes";
// On connections that came to a container from outside the mesh: replies leave the way they came.
inline constexpr std::uint32_t kInboundMark = 0x1000;

// A reply path is a routing table, which a packet mark selects. Paths 1 to 8 lead to the gateway at
// that position of a route, and the next one directly to the bridge.
inline constexpr std::uint32_t kOnLinkPath = 9;
// The bits that access rules, Kubernetes and the usual VPNs leave free.
inline constexpr std::uint32_t kPathMarkMask = 0xc1100000;
constexpr std::uint32_t path_mark(std::uint32_t path) {
  return (path & 1U) << 24U | (path & 6U) << 29U | (path & 8U) << 17U;
}

struct RouteRules {  // all of one family
  std::string bridge;
  IpNet range;                           // of containers
  std::vector<IpNet> routed;             // into the overlay
  std::vector<IpNet> served;             // this host is their gateway
  std::vector<IpNet> unmasqueraded;      // destinations
  std::vector<IpNet> untracked;          // whose replies reach containers past connection tracking
  std::vector<std::uint16_t> udp_ports;  // weaver's
  std::vector<IpNet> kept_into_mesh;     // see keep_sources_rule()
  std::vector<IpNet> routeless;  // containers that can answer only addresses of their subnet
  bool exit = false;             // containers use an exit host
  bool dns_via_exit = false;     // with `exit`: so do their DNS queries
  int mss = 0;                   // that fits every path through the mesh

  // Destinations for which packets from the bridge may leave by no other interface. In each list,
  // no two prefixes overlap.
  struct Guard {
    std::vector<IpNet> to, except;
  };
  Guard subnet_guard, exit_guard;
  // By the index of an interface with a default route: routed networks that are not behind it.
  std::map<int, std::vector<IpNet>> not_behind;

  // By reply path and the gateway's MAC address: the networks whose connections take that path
  // back.
  std::map<std::pair<std::uint32_t, MacAddr>, std::vector<IpNet>> entries;
  // The parts of the range that the bridge has no address in. Replies reach them on the link.
  std::vector<IpNet> other_subnets;
  std::vector<IpNet> served_unmasqueraded{};  // all their packets are routed to those

  bool has_reply_paths() const { return !entries.empty() || !other_subnets.empty(); }
};

// The commands that replace the table, as one transaction.
std::string render_route_rules(const RouteRules& rules);
// The same with nothing but the guard, for the time before weaver runs. Empty: it needs none.
std::string render_boot_guard(RouteRules rules);
// Its file is called so after weaver's --db-prefix.
inline constexpr const char* kBootGuardFile = "weft.guard";

}  // namespace weft::linux_net
