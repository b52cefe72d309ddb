// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/plan/route_plan.h"

#include <algorithm>

#include "router/daemon/routes/plan/forward_plan.h"
#include "router/daemon/routes/plan/reply_paths.h"
#include "router/dataplane/packet/headers.h"
#include "router/host/linux/mesh_routing.h"
#include "router/host/linux/policy_tables.h"
#include "router/routes/prefixes.h"

namespace weft::daemon {
namespace {

using routes::any_contains;

// A shorter route stands in for a default route, as 2000::/3 does, and is no network of the host's.
constexpr unsigned kOwnNetworkLengthMin = 4;

std::vector<linux_net::Route> kernel_routes(const std::vector<routes::Decision>& decisions,
                                            linux_net::IfIndex bridge) {
  using linux_net::RouteKind;
  std::vector<linux_net::Route> out;
  for (const routes::Decision& decision : decisions) {
    // The guard stops what a gateway forwards. Its own traffic may have another way there.
    if (decision.state == routes::State::gateway && !decision.next_hop) continue;
    linux_net::Route route{
        .metric = linux_net::kMeshMetric,
        .table = decision.is_default() ? linux_net::kExitTable : linux_net::kMainTable,
        .protocol = linux_net::kProtectedProtocol,
        .kind = RouteKind::next_table};
    for (const IpNet& to : std::set(decision.bypass.begin(), decision.bypass.end())) {
      route.to = to;
      out.push_back(route);
    }
    route.protocol = linux_net::kMeshProtocol;
    route.kind = RouteKind::unreachable;
    if (decision.next_hop && bridge) {
      route.kind = RouteKind::unicast;
      route.gateway = decision.next_hop;
      route.link = bridge;
    }
    for (const IpNet& to : decision.pieces) {
      route.to = to;
      out.push_back(route);
    }
  }
  return out;
}

// A nested route may end on this host, whose reply paths need connection tracking.
void add_untracked(const std::vector<IpNet>& routed, linux_net::RouteRules& rules) {
  for (const IpNet& net : routed) {
    for (const IpNet& kept : rules.unmasqueraded) {
      if (kept.overlaps(net))
        rules.untracked.push_back(kept.prefix_len() > net.prefix_len() ? kept : net);
    }
  }
}

// `rules` has the destinations that are not masqueraded.
void add_decisions(const std::vector<routes::Decision>& decisions, bool tracks_bridged,
                   linux_net::RouteRules& rules) {
  for (const routes::Decision& decision : decisions) {
    const IpNet& prefix = decision.wanted.prefix;
    if (prefix.family() != rules.range.family()) continue;
    if (decision.state == routes::State::gateway) rules.served.push_back(prefix);
    for (const routes::Protected& one : decision.spared) {
      if (decision.rejects(one)) rules.subnet_guard.to.push_back(IpNet::single(one.address));
    }
    if (decision.pieces.empty()) continue;
    if (decision.is_default()) {
      rules.exit = true;
      rules.exit_guard = {.to = decision.pieces, .except = decision.bypass};
      continue;
    }
    rules.routed.push_back(prefix);
    std::ranges::copy(decision.pieces, std::back_inserter(rules.subnet_guard.to));
    if (!tracks_bridged) add_untracked(routes::without_nested(decision, decisions), rules);
  }
}

// The longest prefix decides.
std::vector<IpNet> unmasqueraded_networks(const std::vector<routes::Decision>& decisions) {
  std::vector<IpNet> out;
  for (const routes::Decision& outer : decisions) {
    if (outer.wanted.masquerade) continue;
    std::vector<IpNet> holes;
    for (const routes::Decision& inner : decisions) {
      if (inner.wanted.masquerade && routes::covers(outer.wanted.prefix, inner.wanted.prefix)) {
        holes.push_back(inner.wanted.prefix);
      }
    }
    std::ranges::copy(routes::subtract(outer.wanted.prefix, holes), std::back_inserter(out));
  }
  return out;
}

std::vector<IpNet> of_family(Family family, std::vector<IpNet> nets,
                             const std::vector<IpNet>& more = {}) {
  nets.insert(nets.end(), more.begin(), more.end());
  std::erase_if(nets, [family](const IpNet& net) { return net.family() != family; });
  return nets;
}

// Access rules match source addresses. But other hosts accept a network's addresses only from its
// gateways and would have no route back, so this host's other networks stay masqueraded.
std::vector<IpNet> kept_sources(Family family, const std::vector<routes::Decision>& decisions,
                                const RouteSettings& settings) {
  if (!settings.access) return {};
  // A container without a route back must go on working in audit mode.
  if (settings.access == rules::Mode::audit) return of_family(family, settings.ranges);
  if (settings.ranges.empty()) return {IpNet::all(family)};
  std::vector<IpNet> served;
  for (const routes::Decision& decision : decisions) {
    if (decision.state != routes::State::gateway) continue;
    std::ranges::copy(routes::without_nested(decision, decisions), std::back_inserter(served));
  }
  return of_family(family, settings.ranges, served);
}

linux_net::HostRules host_nat(Family family, const std::vector<routes::Decision>& decisions,
                              const RouteSettings& settings,
                              const std::vector<IpNet>& unmasqueraded) {
  return {.exposed = settings.subnets.at(family),
          .no_masq_local = settings.no_masq_local,
          .local_ranges = settings.local_ranges,
          .published = settings.docker_block,
          .published_static = settings.docker_static,
          .family = family,
          .mapping = settings.mapping,
          .unmasqueraded_to = of_family(family, settings.no_masquerade, unmasqueraded),
          .unmasqueraded_from = of_family(family, unmasqueraded),
          .bridge = settings.bridge,
          .kept_into_mesh = kept_sources(family, decisions, settings),
          .kept_to_local = settings.access == rules::Mode::enforce};
}

// Returns false if a guard had to be dropped.
bool except_own_networks(const RouteSurroundings& around, linux_net::RouteRules& rules) {
  std::vector<IpNet> own = around.policy_routes;
  for (const routes::OwnRoute& route : around.own_routes)
    own.push_back(route.to);
  for (const IpNet& net : own) {
    if (net.family() != rules.range.family() || net.prefix_len() < kOwnNetworkLengthMin) continue;
    if (rules.exit && !around.incomplete) rules.exit_guard.except.push_back(net);
    const bool inside = std::ranges::any_of(rules.routed, [&](const IpNet& prefix) {
      return prefix != net && routes::covers(prefix, net);
    });
    if (inside) rules.subnet_guard.except.push_back(net);
  }
  const bool subnets_fit = rules.subnet_guard.except.size() <= kForeignRoutesMax;
  if (!subnets_fit) rules.subnet_guard = {};
  if (around.incomplete) rules.exit_guard = {};
  for (auto* nets : {&rules.subnet_guard.to, &rules.subnet_guard.except, &rules.exit_guard.except})
    *nets = routes::outermost(std::move(*nets));
  return subnets_fit && !(rules.exit && around.incomplete);
}

std::set<int> uplinks_of(Family family, const RouteSurroundings& around) {
  std::set<int> out;
  for (const routes::OwnRoute& route : around.own_routes) {
    if (route.to.family() == family && route.link != 0 && routes::is_catch_all(route.to))
      out.insert(route.link);
  }
  for (const auto& [of, link] : around.policy_uplinks) {
    if (of == family) out.insert(link);
  }
  return out;
}

// The networks that the host reaches by routes of its own, although a subnet route covers them.
std::vector<IpNet> own_routed_networks(const std::vector<routes::Decision>& decisions,
                                       const RouteSurroundings& around,
                                       const linux_net::RouteRules& rules) {
  std::vector<IpNet> out = rules.subnet_guard.except;
  for (const routes::Decision& decision : decisions) {
    const IpNet& prefix = decision.wanted.prefix;
    if (prefix.family() != rules.range.family() || decision.state == routes::State::unused ||
        !decision.pieces.empty())
      continue;
    const routes::OwnRoute* own = routes::covering_route(around.own_routes, prefix);
    if (own != nullptr && !routes::is_catch_all(own->to)) out.push_back(prefix);
  }
  return out;
}

// `sorted` is a result of routes::outermost().
bool overlaps_any(const std::vector<IpNet>& sorted, const IpNet& net) {
  const auto next = std::ranges::lower_bound(sorted, net);
  return (next != sorted.end() && next->overlaps(net)) ||
         (next != sorted.begin() && std::prev(next)->overlaps(net));
}

// When a host loses its own route to a LAN, the kernel takes the default route before weaver has
// noticed.
void guard_own_routes(const std::vector<routes::Decision>& decisions,
                      const RouteSurroundings& around, linux_net::RouteRules& rules) {
  const std::vector<IpNet> networks = own_routed_networks(decisions, around, rules);
  for (const int uplink : uplinks_of(rules.range.family(), around)) {
    std::vector<IpNet> behind = around.policy_routes;
    for (const routes::OwnRoute& route : around.own_routes) {
      if (route.link == uplink || route.link == 0) behind.push_back(route.to);
    }
    std::erase_if(behind, routes::is_catch_all);
    behind = routes::outermost(std::move(behind));
    for (const IpNet& network : networks) {
      if (!overlaps_any(behind, network)) rules.not_behind[uplink].push_back(network);
    }
  }
  for (auto& [uplink, nets] : rules.not_behind)
    nets = routes::outermost(std::move(nets));
}

int mss_for(Family family, int mtu) {
  constexpr int kRelayOverhead = 50;  // docs/direct-paths.md
  constexpr int kHeaders4 = 40, kHeaders6 = 60;
  return mtu - kRelayOverhead - (family == Family::ipv4 ? kHeaders4 : kHeaders6);
}

// The host's own networks take precedence over an exit host.
bool leads_to_own_networks_only(const std::string& device, const RouteSurroundings& around) {
  const std::set<int> uplinks = uplinks_of(Family::ipv4, around);
  bool found = false;
  for (const routes::OwnRoute& route : around.own_routes) {
    if (route.to.family() != Family::ipv4) continue;
    const bool wide = route.to.prefix_len() < kOwnNetworkLengthMin;
    if (route.device == device ? wide || uplinks.contains(route.link) : wide && route.link == 0)
      return false;
    found = found || route.device == device;
  }
  return found;
}

// rp_filter looks up the way back from a published port, and without the mark finds the exit host.
// The setting breaks TPROXY, so it is made only where that lookup would fail.
std::set<std::string> interfaces_that_need_the_mark(const std::vector<routes::Decision>& decisions,
                                                    const RouteSurroundings& around) {
  std::set<std::string> out;
  for (const routes::Decision& decision : decisions) {
    if (decision.wanted.prefix != IpNet::all(Family::ipv4) || decision.pieces.empty()) continue;
    for (const auto& [device, filter] : around.rp_filters) {
      if (leads_to_own_networks_only(device, around)) continue;
      if (filter == ReversePathFilter::strict ||
          (filter == ReversePathFilter::loose && !decision.next_hop)) {
        out.insert(device);
      }
    }
  }
  return out;
}

std::string boot_policy(const std::vector<routes::Decision>& decisions,
                        const RouteSettings& settings) {
  if (!settings.docker_block || settings.access != rules::Mode::enforce) return "";
  std::vector<IpNet> sources = settings.ranges;
  for (const routes::Decision& decision : decisions) {
    if (!decision.is_default()) sources.push_back(decision.wanted.prefix);
  }
  return linux_net::render_boot_policy(settings.bridge, settings.ranges, sources);
}

bool guards(const linux_net::RouteRules::Guard& guard, const IpAddr& address) {
  return any_contains(guard.to, address) && !any_contains(guard.except, address);
}

bool keeps_network(const RoutePlan& plan, const IpAddr& from) {
  const auto table = plan.tables.find(from.family());
  if (table == plan.tables.end()) return false;
  const linux_net::RouteRules& rules = table->second;
  const bool served = std::ranges::any_of(
      rules.served, [&](const IpNet& net) { return net.prefix_len() != 0 && net.contains(from); });
  return served && !rules.range.contains(from) &&
         (any_contains(rules.kept_into_mesh, from) || any_contains(plan.unmasqueraded, from));
}

// Nothing if the routes have no say.
std::optional<bool> masquerades(const linux_net::RouteRules& rules, const IpAddr& from,
                                const IpAddr& to) {
  if (any_contains(rules.routeless, to)) return std::nullopt;
  const bool kept = any_contains(rules.kept_into_mesh, from);
  if (rules.range.contains(to)) return kept ? std::optional(false) : std::nullopt;
  const bool wanted = !any_contains(rules.unmasqueraded, to);
  const bool container = rules.range.contains(from);
  if (guards(rules.subnet_guard, to) || (container && guards(rules.exit_guard, to)))
    return wanted && !kept;
  const bool from_mesh =
      container || (!rules.kept_into_mesh.empty() && any_contains(rules.routed, from));
  return from_mesh && any_contains(rules.served, to) ? std::optional(wanted) : std::nullopt;
}

// Whether containers' packets to the flow's source are untracked, so that a reply may have begun
// it.
bool may_be_backward(const linux_net::Flow& flow, const RoutePlan& plan) {
  const auto table = plan.tables.find(flow.family);
  return table != plan.tables.end() && table->second.range.contains(flow.to.ip) &&
         any_contains(table->second.untracked, flow.from.ip);
}

}  // namespace

bool RoutePlan::enters_mesh(const IpAddr& to) const {
  const auto table = tables.find(to.family());
  return table != tables.end() &&
         (guards(table->second.subnet_guard, to) || guards(table->second.exit_guard, to));
}

std::set<std::uint32_t> RoutePlan::routing_tables(Family family) const {
  std::set<std::uint32_t> out;
  for (const linux_net::Route& route : routes) {
    if (route.to.family() == family && route.table != linux_net::kMainTable)
      out.insert(route.table);
  }
  return out;
}

RoutePlan plan_routes(const std::vector<routes::Decision>& decisions, const RouteSettings& settings,
                      const RouteSurroundings& around) {
  RoutePlan plan{.routes = kernel_routes(decisions, around.bridge),
                 .unmasqueraded = unmasqueraded_networks(decisions),
                 .src_valid_mark = interfaces_that_need_the_mark(decisions, around),
                 .bridge_addresses = around.bridge_addresses};
  for (const auto& [family, subnets] : settings.subnets) {
    plan.nat[family] = host_nat(family, decisions, settings, plan.unmasqueraded);
    plan.filters[family] = plan_forwarding(plan.nat[family], decisions, settings, around);
    if (settings.docker_block)
      plan.boot_guard += linux_net::render_inbound_filter(plan.filters[family]);
  }
  for (const IpNet& range : settings.ranges) {
    const Family family = range.family();
    linux_net::RouteRules rules{
        .bridge = settings.bridge,
        .range = range,
        .unmasqueraded = of_family(family, settings.no_masquerade, plan.unmasqueraded),
        .udp_ports = settings.udp_ports,
        .dns_via_exit = settings.dns_via_exit,
        .mss = mss_for(family, settings.mtu)};
    rules.kept_into_mesh = kept_sources(family, decisions, settings);
    if (settings.access == rules::Mode::enforce)
      rules.routeless = of_family(family, around.routeless);
    const auto tracks = around.tracks_bridged.find(family);
    add_decisions(decisions, tracks != around.tracks_bridged.end() && tracks->second, rules);
    if (!except_own_networks(around, rules)) plan.unguarded = true;
    if (!around.bridge_addresses.empty()) guard_own_routes(decisions, around, rules);
    plan_reply_paths(decisions, settings.access.has_value(), around, rules, plan.routes);
    if (family == Family::ipv4) plan.loose_rp_filter = rules.has_reply_paths();
    if (!rules.exit && rules.routed.empty() && rules.served.empty() && rules.not_behind.empty() &&
        rules.subnet_guard.to.empty() && !rules.has_reply_paths()) {
      continue;
    }
    // No other runtime starts containers on the bridge without weaver.
    if (settings.docker_block) plan.boot_guard += linux_net::render_boot_guard(rules);
    plan.tables.emplace(family, std::move(rules));
  }
  plan.boot_guard += boot_policy(decisions, settings);
  return plan;
}

bool has_stale_nat(const linux_net::Flow& flow, const RoutePlan& before, const RoutePlan& plan) {
  const IpAddr& from = flow.from.ip;
  const IpAddr& to = flow.to.ip;
  const bool lasts = flow.protocol == packet::ip_protocol::kUdp ||
                     flow.protocol == packet::ip_protocol::kIcmp ||
                     flow.protocol == packet::ip_protocol::kIcmpV6;
  if (!lasts || flow.to != flow.server || to.multicast() ||
      std::ranges::count(plan.bridge_addresses, from, &IpNet::addr) != 0) {
    return false;
  }
  // A client can use a new gateway just before that has its rules, whose reply paths need the
  // right direction.
  if (may_be_backward(flow, before) && !may_be_backward(flow, plan)) return true;
  const bool masqueraded = flow.client != from;
  // The route of its source is gone, and with it the way back.
  if (!masqueraded && keeps_network(before, from) && !keeps_network(plan, from) &&
      (before.enters_mesh(to) || before.tables.at(from.family()).range.contains(to))) {
    return true;
  }
  if (const auto table = plan.tables.find(flow.family); table != plan.tables.end()) {
    if (const auto wanted = masquerades(table->second, from, to)) return *wanted != masqueraded;
  }
  // It may have begun while a firewall reload had removed the table, and each retry keeps its entry
  // alive. If it is exempt instead, its next packet makes the same entry again.
  if (const auto nat = plan.nat.find(flow.family);
      !masqueraded && !flow.replied && nat != plan.nat.end() &&
      linux_net::may_masquerade(nat->second, from, to)) {
    return true;
  }
  // Its route is gone. The kernel itself ends a masqueraded flow whose interface has changed.
  const auto old = before.tables.find(flow.family);
  return !masqueraded && old != before.tables.end() && old->second.range.contains(from) &&
         before.enters_mesh(to);
}

}  // namespace weft::daemon
