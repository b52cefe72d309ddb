// SPDX-License-Identifier: Apache-2.0
// What the plan needs to know of this host: its own routes, the bridge's addresses, and its
// settings.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/host/linux/route.h"
#include "router/routes/decision.h"

namespace weft::daemon {

// The most routes of other programs that the guard against leaks can list as exceptions.
inline constexpr std::size_t kForeignRoutesMax = 4096;

enum class ReversePathFilter : std::uint8_t { off, strict, loose };  // the kernel's numbers

// Unlike RouteSurroundings, this is also kept current on a host without routes.
struct HostBridges {
  std::vector<IpNet> own_addresses;     // of our bridge, whoever has added them
  std::vector<std::string> local;       // see find_local_bridges()
  std::vector<std::string> uplinked{};  // the other bridges, and interfaces that are named like one
  // By interface, without dummy devices, on which IPVS keeps the ClusterIPs.
  std::multimap<std::string, IpNet> addresses{};
  friend bool operator==(const HostBridges&, const HostBridges&) = default;
};

struct RouteSurroundings {
  linux_net::IfIndex bridge;  // none: it is missing or down
  std::vector<IpNet> bridge_addresses;
  std::vector<routes::OwnRoute> own_routes;
  std::vector<IpNet> policy_routes;           // the destinations in other programs' tables
  std::multimap<Family, int> policy_uplinks;  // the interfaces of the default routes among them
  bool incomplete = false;  // of the routes that overlap no subnet route, some are left out
  std::vector<linux_net::Route> mesh_routes;  // as they are installed
  std::vector<routes::Protected> dns_servers;
  std::map<Family, bool> forwards;
  std::map<Family, bool> tracks_bridged;  // by br_netfilter
  bool bridge_forwards = true;            // false: IPv4 forwarding is on, but not for the bridge
  std::map<std::string, ReversePathFilter> rp_filters;  // of the interfaces that have a route
  std::vector<IpNet> routeless;                         // see AttachedRoutes
};

}  // namespace weft::daemon
