// SPDX-License-Identifier: Apache-2.0
// IP routes: those of the main table, and those that we keep in another for other programs.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ip_addr.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

inline constexpr std::uint32_t kMainTable = 254;
inline constexpr std::uint32_t kLocalTable = 255;
// A route's protocol says whose it is: RTPROT_BOOT, as `ip route add` sets it, or ours.
inline constexpr std::uint8_t kByHand = 3;
inline constexpr std::uint8_t kAdvertised = 9;  // RTPROT_RA: learnt from an IPv6 router
inline constexpr std::uint8_t kKeptByUs = 132;

// `unreachable` stands for all kinds that reject; `next_table` is what ip(8) calls throw.
enum class RouteKind : std::uint8_t { unicast, unreachable, next_table };

struct Route {
  IpNet to;                       // a subnet; 0.0.0.0/0 and ::/0 are default routes
  std::optional<IpAddr> gateway;  // none: on the link itself
  IfIndex link;
  std::uint32_t metric = 0;  // the lowest wins among routes to one destination
  std::uint32_t table = kMainTable;
  std::uint8_t protocol = kByHand;
  RouteKind kind = RouteKind::unicast;
  bool is_default() const { return to.prefix_len() == 0; }
  friend bool operator==(const Route&, const Route&) = default;
};

Result<std::vector<Route>> list_routes(Netlink& nl, Family family);  // of the main table
// Of the main table. The kernel selects them, which matters on a host with a full BGP table.
Result<std::vector<Route>> link_routes(Netlink& nl, IfIndex link, Family family);
// The route that the kernel takes for a packet that arrives on `from_link`. Fails if it would
// reject the packet.
Result<Route> look_up_route(Netlink& nl, IfIndex from_link, const IpAddr& from, const IpAddr& to);
// Of both families and all tables.
Result<std::vector<Route>> select_routes(Netlink& nl,
                                         const std::function<bool(const Route&)>& meant);
Result<std::vector<Route>> routes_of_protocol(Netlink& nl, std::uint8_t protocol);
// False: a route to the destination with this metric exists already (with any gateway).
Result<bool> add_route(Netlink& nl, const Route& route);
// Adds the route that the kernel creates with `address`, and deletes with it. False: as above.
Result<bool> add_prefix_route(Netlink& nl, IfIndex link, const IpNet& address);
// Adds the route, or replaces the one to its destination with its metric.
Result<> replace_route(Netlink& nl, const Route& route);
// False: it was not there.
Result<bool> delete_route(Netlink& nl, const Route& route);

// Routes that overlap `range`, except the default route and those through `except`.
Result<std::vector<Route>> overlapping_routes(Netlink& nl, const IpNet& range, IfIndex except);

struct RouteChanges {
  std::vector<IpNet> added, removed;
  std::vector<std::pair<IpNet, Error>> refused;  // by the kernel
};

// Makes `wanted` the only destinations that have a route of ours on the link, all in `table`. New
// routes come before old ones go, so that no address is without one.
Result<RouteChanges> keep_routes(Netlink& nl, IfIndex link, std::uint32_t table,
                                 const std::vector<IpNet>& wanted);

}  // namespace weft::linux_net
