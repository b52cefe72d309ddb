// SPDX-License-Identifier: Apache-2.0
// The kernel's part of subnet routes and exit hosts: routes through gateways on the bridge, policy
// routing for containers' default route, and an nftables table for each family.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "router/host/linux/nft.h"
#include "router/host/linux/route.h"
#include "router/host/linux/route_rules.h"

namespace weft::linux_net {

// Not kKeptByUs: keep_routes() deletes those, in released versions too.
inline constexpr std::uint8_t kMeshProtocol = 133;
// RTPROT_KERNEL. systemd-networkd deletes all other routing rules, and routes without an interface.
// Our unreachable routes do without it, so that older versions can remove them.
inline constexpr std::uint8_t kProtectedProtocol = 2;
inline constexpr std::uint32_t kMeshMetric = 32'000;
// Beyond the tables that --route-table can name.
inline constexpr std::uint32_t kExitTable = 6783;
constexpr std::uint32_t path_table(std::uint32_t path) {
  return kExitTable + path;
}

bool is_mesh_route(const Route& route);

// Turns `present`, all mesh routes, into `wanted`. A changed route is replaced in one
// step, and new ones come before old ones go, so that no packet takes the default route meanwhile.
Result<RouteChanges> keep_mesh_routes(Netlink& nl, const std::vector<Route>& present,
                                      const std::vector<Route>& wanted);

struct RoutingRule {
  std::uint32_t priority = 0;
  std::uint32_t table = 0;
  bool inverted = false;
  bool ours = false;
  std::uint8_t protocol = kProtectedProtocol;  // older versions use kMeshProtocol
};
// In the order in which they apply. Empty if the kernel lacks the family.
Result<std::vector<RoutingRule>> list_routing_rules(Netlink& nl, Family family,
                                                    const std::string& bridge);

// Makes our routing rules those of these tables. kExitTable applies to packets from the bridge,
// after the specific routes of the main table. Returns whether a rule was added.
Result<bool> keep_routing_rules(Netlink& nl, Family family, const std::string& bridge,
                                const std::set<std::uint32_t>& tables);

// Makes the bridge's rp_filter loose if it is strict, or undoes that.
Result<> keep_loose_rp_filter(const std::string& bridge, bool wanted);

// Sets src_valid_mark on these interfaces, and clears it on the others where we have set it.
Result<> keep_src_valid_mark(Netlink& nl, const std::set<std::string>& interfaces);

// Absent is a success.
Result<> remove_route_rules(Nft& nft, Family family);

// Removes all of the above.
Result<> remove_mesh_routing(Nft& nft, const std::string& bridge);

}  // namespace weft::linux_net
