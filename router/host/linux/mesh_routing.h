// SPDX-License-Identifier: Apache-2.0
// The kernel's part of subnet routes and exit hosts: routes through gateways on the bridge, policy
// routing for containers' default route, and an nftables table for each family.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "router/host/linux/nft.h"
#include "router/host/linux/route.h"

namespace weft::linux_net {

// Not kKeptByUs: keep_routes() deletes those, in released versions too.
inline constexpr std::uint8_t kMeshProtocol = 133;
inline constexpr std::uint32_t kMeshMetric = 32'000;
// Beyond the tables that --route-table can name.
inline constexpr std::uint32_t kExitTable = 6783;
inline constexpr std::string_view kRoutesNftTable = "weft_routes";

// Makes `wanted` the only routes of kMeshProtocol. A changed route is replaced in one step, and new
// ones come before old ones go, so that no packet takes the default route meanwhile.
Result<RouteChanges> keep_mesh_routes(Netlink& nl, const std::vector<Route>& wanted);

// Adds or removes the rules that apply kExitTable to packets from the bridge, after the specific
// routes of the main table. Returns whether anything changed.
Result<bool> keep_exit_rules(Netlink& nl, Family family, const std::string& bridge, bool wanted);

struct RouteRules {  // all of one family
  std::string bridge;
  IpNet range;                           // of containers
  std::vector<IpNet> routed;             // into the overlay
  std::vector<IpNet> served;             // this host is their gateway
  std::vector<IpNet> unmasqueraded;      // destinations
  std::vector<IpNet> untracked;          // whose replies reach containers past connection tracking
  std::vector<std::uint16_t> udp_ports;  // weaver's
  std::optional<IpNet> kept_into_mesh;   // see keep_sources_rule()
  bool exit = false;                     // containers use an exit host
};
// The commands that replace the table, as one transaction. Pure.
std::string render_route_rules(const RouteRules& rules);
// Absent is a success.
Result<> remove_route_rules(Nft& nft, Family family);

// Removes all of the above.
Result<> remove_mesh_routing(Nft& nft, const std::string& bridge);

}  // namespace weft::linux_net
