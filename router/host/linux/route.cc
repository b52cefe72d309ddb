// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/route.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "router/host/linux/addr.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

static_assert(kMainTable == RT_TABLE_MAIN && kByHand == RTPROT_BOOT && kAdvertised == RTPROT_RA);

RouteKind route_kind(unsigned char type) {
  if (type == RTN_THROW) return RouteKind::next_table;
  const bool rejects = type == RTN_UNREACHABLE || type == RTN_BLACKHOLE || type == RTN_PROHIBIT;
  return rejects ? RouteKind::unreachable : RouteKind::unicast;
}

unsigned char route_type(RouteKind kind) {
  if (kind == RouteKind::unicast) return RTN_UNICAST;
  return kind == RouteKind::unreachable ? RTN_UNREACHABLE : RTN_THROW;
}

std::optional<Route> parse_route(nlmsghdr* answer, Family family) {
  if (answer->nlmsg_type != RTM_NEWROUTE) return std::nullopt;
  const auto* fixed = static_cast<const rtmsg*>(nlmsg_data(answer));
  const Attributes<RTA_MAX> attributes(answer, sizeof(rtmsg));
  if (fixed->rtm_family != address_family(family)) return std::nullopt;
  if ((fixed->rtm_flags & RTM_F_CLONED) != 0) return std::nullopt;
  const auto to =
      IpNet::make(attributes.ip(RTA_DST).value_or(IpAddr::unspecified(family)), fixed->rtm_dst_len);
  if (!to) return std::nullopt;
  return Route{.to = *to,
               .gateway = attributes.ip(RTA_GATEWAY),
               .link = {attributes.i32(RTA_OIF)},
               .metric = attributes.u32(RTA_PRIORITY).value_or(0),
               // Without routing rules, a lookup finds the host's addresses in the main table.
               .table = fixed->rtm_type == RTN_LOCAL && fixed->rtm_table == RT_TABLE_MAIN
                            ? kLocalTable
                            : attributes.u32(RTA_TABLE).value_or(fixed->rtm_table),
               .protocol = fixed->rtm_protocol,
               .kind = route_kind(fixed->rtm_type)};
}

void describe(Request& request, const Route& route) {
  const bool on_link = !route.gateway && route.kind == RouteKind::unicast;
  request.fixed(
      rtmsg{.rtm_family = address_family(route.to.family()),
            .rtm_dst_len = route.to.prefix_len(),
            .rtm_table = RT_TABLE_UNSPEC,  // told by RTA_TABLE, which has room for all numbers
            .rtm_protocol = route.protocol,
            .rtm_scope = static_cast<unsigned char>(on_link ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE),
            .rtm_type = route_type(route.kind)});
  request.u32(RTA_TABLE, route.table);
  if (!route.is_default()) request.ip(RTA_DST, route.to.first());
  if (route.gateway) request.ip(RTA_GATEWAY, *route.gateway);
  if (route.link) request.i32(RTA_OIF, route.link.value);
  if (route.metric != 0) request.u32(RTA_PRIORITY, route.metric);
}

Result<bool> create_route(Netlink& nl, Request& request) {
  const auto done = nl.call(request, "cannot add the route");
  if (!done && done.error().sys_errno == EEXIST) return false;
  if (!done) return done.error();
  return true;
}

// A host may have many routes in tables of others, so those that are not meant are not collected.
template <class Meant>
Result<std::vector<Route>> routes_where(Netlink& nl, Family family, Meant meant) {
  Request request(RTM_GETROUTE, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(rtmsg{.rtm_family = address_family(family)});
  return collect<Route>(nl, request, "cannot list routes", [&](nlmsghdr* answer) {
    auto route = parse_route(answer, family);
    return route && meant(*route) ? route : std::nullopt;
  });
}

}  // namespace

Result<std::vector<Route>> select_routes(Netlink& nl,
                                         const std::function<bool(const Route&)>& meant) {
  std::vector<Route> out;
  for (const Family family : kFamilies) {
    const auto found = routes_where(nl, family, meant);
    if (!found) return found.error();
    out.insert(out.end(), found->begin(), found->end());
  }
  return out;
}

Result<Route> look_up_route(Netlink& nl, IfIndex from_link, const IpAddr& from, const IpAddr& to) {
  const std::uint8_t bits = IpNet::single(to).prefix_len();
  Request request(RTM_GETROUTE, NLM_F_REQUEST);
  request.fixed(rtmsg{.rtm_family = address_family(to.family()),
                      .rtm_dst_len = bits,
                      .rtm_src_len = bits,
                      .rtm_flags = RTM_F_FIB_MATCH | (to.is_ipv4() ? RTM_F_LOOKUP_TABLE : 0U)});
  request.ip(RTA_DST, to).ip(RTA_SRC, from).i32(RTA_IIF, from_link.value);
  std::optional<Route> found;
  const auto done = nl.query(request, "the route lookup fails", [&](nlmsghdr* answer) {
    if (const auto route = parse_route(answer, to.family())) found = route;
  });
  if (!done) return done.error();
  if (!found) return Error{Errc::not_found, 0, "there is no route"};
  return *found;
}

Result<std::vector<Route>> list_routes(Netlink& nl, Family family) {
  return routes_where(nl, family, [](const Route& route) { return route.table == kMainTable; });
}

Result<std::vector<Route>> link_routes(Netlink& nl, IfIndex link, Family family) {
  Request request(RTM_GETROUTE, NLM_F_REQUEST | NLM_F_DUMP);
  request.strict()
      .fixed(rtmsg{.rtm_family = address_family(family), .rtm_table = RT_TABLE_MAIN})
      .i32(RTA_OIF, link.value);
  return collect<Route>(nl, request, "cannot list routes",
                        [family](nlmsghdr* answer) { return parse_route(answer, family); });
}

Result<std::vector<Route>> routes_of_protocol(Netlink& nl, std::uint8_t protocol) {
  return select_routes(nl, [&](const Route& route) { return route.protocol == protocol; });
}

Result<bool> add_route(Netlink& nl, const Route& route) {
  Request request(RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL);
  describe(request, route);
  return create_route(nl, request);
}

Result<bool> add_prefix_route(Netlink& nl, IfIndex link, const IpNet& address) {
  constexpr std::uint32_t kMetric6 = 256;  // IP6_RT_PRIO_ADDRCONF
  const bool is_ipv4 = address.family() == Family::ipv4;
  // Every link has a route to the link-local prefix, all with the same metric.
  Request request(RTM_NEWROUTE,
                  NLM_F_REQUEST | NLM_F_CREATE | (is_link_local6(address) ? 0 : NLM_F_EXCL));
  describe(request, {.to = address.subnet(),
                     .link = link,
                     .metric = is_ipv4 ? 0 : kMetric6,
                     .protocol = RTPROT_KERNEL});
  if (is_ipv4) request.ip(RTA_PREFSRC, address.addr());
  return create_route(nl, request);
}

Result<> replace_route(Netlink& nl, const Route& route) {
  Request request(RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_REPLACE);
  describe(request, route);
  return nl.call(request, "cannot set the route");
}

Result<bool> delete_route(Netlink& nl, const Route& route) {
  Request request(RTM_DELROUTE, NLM_F_REQUEST);
  describe(request, route);
  const auto done = nl.call(request, "cannot delete the route");
  if (!done && done.error().sys_errno == ESRCH) return false;
  if (!done) return done.error();
  return true;
}

Result<std::vector<Route>> overlapping_routes(Netlink& nl, const IpNet& range, IfIndex except) {
  return routes_where(nl, range.family(), [&](const Route& r) {
    // VPNs override the default route with its two halves.
    return r.table == kMainTable && r.to.prefix_len() > 1 && !(except && r.link == except) &&
           r.to.overlaps(range);
  });
}

Result<RouteChanges> keep_routes(Netlink& nl, IfIndex link, std::uint32_t table,
                                 const std::vector<IpNet>& wanted) {
  auto present = select_routes(nl, [&](const Route& route) { return route.link == link; });
  if (!present) return present.error();
  RouteChanges out;
  for (const IpNet& to : wanted) {
    // In the main table the kernel itself may have made this very route, for the link's address.
    const auto leads_there = [&](const Route& route) {
      return route.to == to && route.table == table && !route.gateway;
    };
    if (std::erase_if(*present, leads_there) > 0) continue;
    const auto added =
        add_route(nl, {.to = to, .link = link, .table = table, .protocol = kKeptByUs});
    if (!added) {
      out.refused.emplace_back(to, added.error());
    } else if (!*added) {
      out.refused.emplace_back(to, Error{Errc::conflict, 0, "a conflicting route exists"});
    } else {
      out.added.push_back(to);
    }
  }
  for (const Route& route : *present) {
    if (route.protocol != kKeptByUs) continue;
    if (const auto gone = delete_route(nl, route); !gone) return gone.error();
    out.removed.push_back(route.to);
  }
  return out;
}

}  // namespace weft::linux_net
