// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/plan/reply_paths.h"

#include <algorithm>

#include "router/host/linux/mesh_routing.h"
#include "router/routes/prefixes.h"

namespace weft::daemon {
namespace {

static_assert(linux_net::kOnLinkPath == routes::kGatewaysMax + 1);

linux_net::Route path_route(std::uint32_t path, const IpNet& to, const RouteSurroundings& around) {
  return {.to = to,
          .link = around.bridge,
          .metric = linux_net::kMeshMetric,
          .table = linux_net::path_table(path),
          .protocol = linux_net::kMeshProtocol};
}

std::optional<IpAddr> installed_gateway(const linux_net::Route& route,
                                        const RouteSurroundings& around) {
  for (const linux_net::Route& installed : around.mesh_routes) {
    if (installed.table == route.table && installed.to == route.to) return installed.gateway;
  }
  return std::nullopt;
}

// Without a route in its path's table, a reply takes the usual route.
void add_gateway_paths(const routes::Decision& decision, const std::vector<IpNet>& sources,
                       const RouteSurroundings& around, linux_net::RouteRules& rules,
                       std::vector<linux_net::Route>& out) {
  for (std::uint32_t i = 0; i < decision.addresses.size(); ++i) {
    const routes::Gateway& gateway = decision.wanted.via[i];
    if (gateway.self || !gateway.name.known()) continue;
    std::ranges::copy(sources,
                      std::back_inserter(rules.entries[{i + 1, MacAddr::of(gateway.name)}]));
    linux_net::Route route = path_route(i + 1, decision.wanted.prefix, around);
    route.gateway = gateway.awaited ? installed_gateway(route, around) : decision.addresses[i];
    if (route.gateway) out.push_back(route);
  }
}

std::vector<IpNet> served_unmasqueraded(const std::vector<routes::Decision>& decisions,
                                        Family family) {
  std::vector<IpNet> out;
  for (const routes::Decision& decision : decisions) {
    if (decision.state == routes::State::gateway && !decision.wanted.masquerade &&
        !decision.is_default() && decision.wanted.prefix.family() == family)
      std::ranges::copy(routes::without_nested(decision, decisions), std::back_inserter(out));
  }
  return routes::outermost(std::move(out));
}

}  // namespace

void plan_reply_paths(const std::vector<routes::Decision>& decisions, bool keeps_sources,
                      const RouteSurroundings& around, linux_net::RouteRules& rules,
                      std::vector<linux_net::Route>& out) {
  const Family family = rules.range.family();
  std::vector<IpNet> subnets;
  for (const IpNet& address : around.bridge_addresses) {
    if (address.family() == family) subnets.push_back(address.subnet());
  }
  if (subnets.empty()) return;
  if (keeps_sources || (!rules.served.empty() && !rules.unmasqueraded.empty())) {
    rules.other_subnets = routes::subtract(rules.range, subnets);
  }
  rules.served_unmasqueraded = served_unmasqueraded(decisions, family);
  if (keeps_sources) {
    for (const routes::Decision& decision : decisions) {
      const bool one_way =
          decision.wanted.via.size() == 1 && !decision.pieces.empty() && decision.spared.empty();
      if (decision.is_default() || decision.wanted.prefix.family() != family || one_way) continue;
      add_gateway_paths(decision, routes::without_nested(decision, decisions), around, rules, out);
    }
  }
  if (family == Family::ipv6 && (rules.exit || rules.has_reply_paths())) {
    out.push_back(path_route(linux_net::kOnLinkPath, IpNet::all(family), around));
  } else if (!rules.other_subnets.empty()) {
    out.push_back(path_route(linux_net::kOnLinkPath, rules.range, around));
  }
}

}  // namespace weft::daemon
