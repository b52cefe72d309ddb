// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/plan/route_plan.h"

#include <doctest/doctest.h>

#include "router/host/linux/nft_language.h"
#include "router/routes/prefixes.h"

namespace weft::daemon::route_plan_test {
namespace {

IpNet prefix_of(std::string_view text) {
  return IpNet::parse(text).value_or(IpNet());
}

IpAddr ip_of(std::string_view text) {
  return IpAddr::parse(text).value_or(IpAddr());
}

struct RoutedHost {
  void use(std::string_view prefix, bool masquerade = true) {
    decisions.push_back({.wanted = {.prefix = prefix_of(prefix), .masquerade = masquerade},
                         .state = routes::State::active,
                         .next_hop = ip_of("10.32.0.2"),
                         .pieces = {prefix_of(prefix)}});
  }
  RoutePlan plan() const { return plan_routes(decisions, settings, around); }

  std::vector<routes::Decision> decisions;
  RouteSettings settings{.bridge = "weave",
                         .mtu = 1400,
                         .ranges = {prefix_of("10.32.0.0/12"), prefix_of("fd10::/64")}};
  RouteSurroundings around{.bridge = {7}, .bridge_addresses = {prefix_of("10.32.0.1/12")}};
};

TEST_CASE("route plan: the longest prefix decides on masquerading") {
  RoutedHost host;
  host.use("192.168.0.0/16", false);
  host.use("192.168.3.0/24");
  host.use("192.168.3.128/25", false);
  const std::vector<IpNet> kept = host.plan().unmasqueraded;
  CHECK(routes::any_contains(kept, ip_of("192.168.2.1")));
  CHECK_FALSE(routes::any_contains(kept, ip_of("192.168.3.1")));
  CHECK(routes::any_contains(kept, ip_of("192.168.3.129")));
}

TEST_CASE("route plan: the guard excepts the host's networks, but not a split default route") {
  RoutedHost host;
  for (const char* prefix : {"0.0.0.0/0", "::/0", "192.168.2.0/24"})
    host.use(prefix);
  for (const char* own : {"172.17.0.0/16", "192.0.0.0/2", "192.168.2.8/29", "2000::/3"})
    host.around.own_routes.push_back({prefix_of(own), "eth0"});
  host.around.policy_routes = {prefix_of("100.64.0.0/10"), prefix_of("192.168.2.0/24")};
  const RoutePlan plan = host.plan();
  for (const char* address : {"203.0.113.9", "192.168.2.1", "2001:db8::1"})
    CHECK(plan.enters_mesh(ip_of(address)));
  for (const char* address : {"172.17.0.2", "192.168.2.9", "100.64.0.1"})
    CHECK_FALSE(plan.enters_mesh(ip_of(address)));
  for (const Family family : kFamilies) {
    const std::string text = linux_net::render_route_rules(plan.tables.at(family));
    CHECK(linux_net::compile_nft(text, 1).has_value());
  }
  CHECK_FALSE(plan.unguarded);
  host.around.incomplete = true;
  CHECK(host.plan().unguarded);
  CHECK(host.plan().enters_mesh(ip_of("192.168.2.1")));
}

TEST_CASE("route plan: a gateway guards only the networks that are not behind its uplink") {
  RoutedHost host;
  for (const char* prefix : {"192.168.1.0/24", "192.168.2.0/24", "203.0.113.7/32"}) {
    host.decisions.push_back(
        {.wanted = {.prefix = prefix_of(prefix)}, .state = routes::State::gateway});
  }
  host.around.own_routes = {{.to = prefix_of("0.0.0.0/0"), .link = 2},
                            {.to = prefix_of("192.168.1.0/24"), .link = 2},
                            {.to = prefix_of("192.168.2.0/24"), .link = 3}};
  const std::map<int, std::vector<IpNet>> expected{{2, {prefix_of("192.168.2.0/24")}}};
  CHECK(host.plan().tables.at(Family::ipv4).not_behind == expected);
  host.around.policy_uplinks = {{Family::ipv4, 9}};
  CHECK(host.plan().tables.at(Family::ipv4).not_behind.at(9).size() == 2);
  host.use("192.168.0.0/16");
  const std::string text = linux_net::render_route_rules(host.plan().tables.at(Family::ipv4));
  CHECK(text.find("meta oif 2") < text.find("192.168.2.0/24 } accept"));
}

TEST_CASE("route plan: a host's own network inside a route must not be sought on its uplink") {
  RoutedHost host;
  host.use("192.168.0.0/16");
  host.around.own_routes = {{.to = prefix_of("0.0.0.0/0"), .link = 2},
                            {.to = prefix_of("192.168.1.0/24"), .link = 2},
                            {.to = prefix_of("192.168.2.0/24"), .link = 3},
                            {.to = prefix_of("192.168.4.0/24"), .link = 3},
                            {.to = prefix_of("192.168.4.64/26"), .link = 2},
                            {.to = prefix_of("192.168.8.0/22"), .link = 2},
                            {.to = prefix_of("192.168.8.0/24"), .link = 2},
                            {.to = prefix_of("192.168.9.0/24"), .link = 3},
                            {.to = prefix_of("172.20.0.0/24"), .link = 4}};
  host.around.policy_routes = {prefix_of("192.168.3.0/24")};
  const std::map<int, std::vector<IpNet>> expected{{2, {prefix_of("192.168.2.0/24")}}};
  CHECK(host.plan().tables.at(Family::ipv4).not_behind == expected);
}

TEST_CASE("route plan: of the excluded addresses, only peers on a lost LAN are guarded") {
  using routes::Role;
  RoutedHost host;
  host.use("192.168.2.0/24");
  host.decisions.front().pieces = {prefix_of("192.168.2.128/25")};
  host.decisions.front().spared = {{ip_of("192.168.2.1"), Role::lan_peer},
                                   {ip_of("192.168.2.1"), Role::dns_server},
                                   {ip_of("192.168.2.2"), Role::lan_peer},
                                   {ip_of("192.168.2.3"), Role::peer},
                                   {ip_of("192.168.2.4"), Role::proxy}};
  const std::vector<IpNet> expected{prefix_of("192.168.2.2/32"), prefix_of("192.168.2.128/25")};
  CHECK(host.plan().tables.at(Family::ipv4).subnet_guard.to == expected);
  host.decisions.front().pieces.clear();  // as if the route were for one address
  CHECK(host.plan().tables.at(Family::ipv4).subnet_guard.to == std::vector{expected.front()});
}

TEST_CASE("route plan: src_valid_mark is set only where rp_filter would drop") {
  RoutedHost host;
  host.around.rp_filters = {{"a", ReversePathFilter::off},
                            {"b", ReversePathFilter::strict},
                            {"c", ReversePathFilter::loose}};
  host.use("192.168.2.0/24");
  CHECK(host.plan().src_valid_mark.empty());
  host.use("0.0.0.0/0");
  CHECK(host.plan().src_valid_mark == std::set<std::string>{"b"});
  host.decisions.back().next_hop.reset();
  CHECK(host.plan().src_valid_mark == std::set<std::string>{"b", "c"});
}

TEST_CASE("route plan: only flows whose masquerading contradicts the plan are stale") {
  RoutedHost host;
  host.use("192.168.2.0/24");
  const RoutePlan masquerading = host.plan();
  host.settings.access = rules::Mode::enforce;
  const RoutePlan keeping = host.plan();
  const Endpoint from{ip_of("10.32.0.9"), 5060}, to{ip_of("192.168.2.50"), 5060};
  linux_net::Flow flow{.protocol = 17, .from = from, .to = to, .server = to, .client = from.ip};
  CHECK(has_stale_nat(flow, keeping, masquerading));
  CHECK_FALSE(has_stale_nat(flow, masquerading, keeping));
  CHECK(has_stale_nat(flow, keeping, {}));
  flow.client = ip_of("10.32.0.1");
  CHECK_FALSE(has_stale_nat(flow, keeping, masquerading));
  CHECK(has_stale_nat(flow, masquerading, keeping));
  flow.protocol = 6;
  CHECK_FALSE(has_stale_nat(flow, masquerading, keeping));
  flow.protocol = 17;
  flow.to.ip = flow.server.ip = ip_of("203.0.113.9");
  CHECK_FALSE(has_stale_nat(flow, masquerading, keeping));
}

TEST_CASE("route plan: a flow that a reply may have begun is stale once requests are tracked") {
  RoutedHost host;
  host.use("192.168.2.0/24");
  const RoutePlan tracking = host.plan();
  RoutePlan skipping = tracking;
  linux_net::RouteRules& rules = skipping.tables.at(Family::ipv4);
  rules.untracked = rules.routed;
  const Endpoint from{ip_of("192.168.2.50"), 5060}, to{ip_of("10.32.0.9"), 5060};
  const linux_net::Flow flow{
      .protocol = 17, .from = from, .to = to, .server = to, .client = from.ip, .replied = true};
  CHECK(has_stale_nat(flow, skipping, tracking));
  CHECK_FALSE(has_stale_nat(flow, skipping, skipping));
  CHECK_FALSE(has_stale_nat(flow, tracking, tracking));
}

TEST_CASE("route plan: both tables keep only the sources that other hosts accept from this one") {
  RoutedHost host;
  host.settings.subnets[Family::ipv4] = {};
  host.use("192.168.3.0/24");
  host.decisions.push_back(
      {.wanted = {.prefix = prefix_of("192.168.2.0/23")}, .state = routes::State::gateway});
  const auto kept = [&host] {
    const RoutePlan plan = host.plan();
    CHECK(plan.nat.at(Family::ipv4).kept_into_mesh == plan.tables.at(Family::ipv4).kept_into_mesh);
    return plan.nat.at(Family::ipv4).kept_into_mesh;
  };
  CHECK(kept().empty());
  host.settings.access = rules::Mode::audit;
  CHECK(kept() == std::vector{prefix_of("10.32.0.0/12")});
  host.settings.access = rules::Mode::enforce;
  CHECK(kept() == std::vector{prefix_of("10.32.0.0/12"), prefix_of("192.168.2.0/24")});
}

TEST_CASE("route plan: under rules each gateway has a reply path, which outlasts a restart") {
  RoutedHost host;
  host.use("192.168.2.0/24");
  routes::Decision& route = host.decisions.back();
  route.wanted.via = {{.name = PeerName::from_u48(2)}, {.name = PeerName::from_u48(4)}};
  route.addresses = {ip_of("10.32.0.2"), ip_of("10.32.0.4")};
  const auto tables = [&host] {
    return host.plan().routing_tables(Family::ipv4);
  };
  using Tables = std::set<std::uint32_t>;
  CHECK(tables().empty());
  host.settings.access = rules::Mode::enforce;
  CHECK(tables() == Tables{6784, 6785});
  CHECK(host.plan().routes.back().gateway == ip_of("10.32.0.4"));
  host.around.mesh_routes = host.plan().routes;
  route.addresses[1].reset();
  CHECK(tables() == Tables{6784});
  route.wanted.via[1].awaited = true;
  CHECK(host.plan().routes == host.around.mesh_routes);
  host.around.bridge_addresses = {prefix_of("10.32.0.1/13")};
  CHECK(tables() == Tables{6784, 6785, 6792});
  const linux_net::RouteRules rules = host.plan().tables.at(Family::ipv4);
  CHECK(rules.other_subnets == std::vector{prefix_of("10.40.0.0/13")});
  CHECK(linux_net::compile_nft(linux_net::render_route_rules(rules), 1).has_value());
}

}  // namespace
}  // namespace weft::daemon::route_plan_test
