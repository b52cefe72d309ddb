// SPDX-License-Identifier: Apache-2.0
#include "router/routes/decision.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "router/routes/failover.h"
#include "router/routes/route_list.h"
#include "router/routes/service.h"

using namespace weft;
using namespace weft::routes;

namespace {

IpNet net(std::string_view text) {
  return IpNet::parse(text).value_or(IpNet());
}

Gateway gateway(std::uint32_t number, Reach reach = Reach::reachable) {
  return {.name = PeerName::from_u48(number),
          .label = "h" + std::to_string(number),
          .reach = reach,
          .facts = trust::GatewayFacts{.forwards_ipv4 = true,
                                       .addresses = {Ipv4Addr{0x0a200000 + number}}}};
}

Host plain_host() {
  return {.ranges = {net("10.32.0.0/12")},
          .bridge_addresses = {net("10.32.0.1/12")},
          .routes = {{net("0.0.0.0/0"), "eth0"}}};
}

// Few addresses, so that they often meet.
IpAddr some_address(Rng& rng) {
  return Ipv4Addr{0xc0a80000 + static_cast<std::uint32_t>(rng.below(256))};
}

IpNet some_prefix(Rng& rng) {
  const IpAddr address = some_address(rng);
  return IpNet::make(address, 23 + static_cast<unsigned>(rng.below(10))).value_or(IpNet()).subnet();
}

// The length of the host's longest own route to the address; 0 for its default route.
unsigned own_length(const Host& host, const IpAddr& address) {
  unsigned length = 0;
  for (const OwnRoute& route : host.routes) {
    if (route.to.contains(address)) length = std::max<unsigned>(length, route.to.prefix_len());
  }
  return length;
}

// The kernel's longest match, in which a mesh route wins a tie.
const Decision* winner(const std::vector<Decision>& decisions, const Host& host,
                       const IpAddr& address) {
  const Decision* best = nullptr;
  unsigned length = own_length(host, address);
  for (const Decision& decision : decisions) {
    for (const IpNet& piece : decision.pieces) {
      if (!piece.contains(address) || piece.prefix_len() < length) continue;
      best = &decision;
      length = piece.prefix_len();
    }
  }
  return best;
}

// The route that carries the address, or null. This models "What a route never captures" in
// docs/routes.md, from the inputs alone.
const Wanted* expected_route(const std::vector<Wanted>& wanted, const Host& host,
                             const IpAddr& address) {
  if (own_length(host, address) != 0) return nullptr;
  if (std::ranges::count(host.protect, address, &Protected::address) != 0) return nullptr;
  const Wanted* longest = nullptr;
  for (const Wanted& one : wanted) {
    const bool has_connected_peer = std::ranges::any_of(host.protect, [&](const Protected& peer) {
      return peer.role == Role::connected_peer && one.prefix.contains(peer.address) &&
             own_length(host, peer.address) == 0;
    });
    if (has_connected_peer || !one.prefix.contains(address)) continue;
    if (longest == nullptr || one.prefix.prefix_len() > longest->prefix.prefix_len()) {
      longest = &one;
    }
  }
  return longest;
}

// Returns whether the address is routed.
bool check_address(const std::vector<Wanted>& wanted, const std::vector<Decision>& decisions,
                   const Host& host, const IpAddr& address) {
  const Wanted* expected = expected_route(wanted, host, address);
  const Decision* found = winner(decisions, host, address);
  REQUIRE((found != nullptr) == (expected != nullptr));
  if (found == nullptr || expected == nullptr) return false;
  REQUIRE(found->wanted == *expected);
  REQUIRE(found->state == State::active);
  REQUIRE(found->next_hop == net("10.32.0.2/32").addr());
  return true;
}

}  // namespace

TEST_CASE(
    "routes: generated tables: own networks and protected addresses stay, the rest is routed") {
  std::size_t routed = 0;
  std::size_t kept = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    SeededRng rng(seed);
    Host host = plain_host();
    for (auto left = rng.below(4); left > 0; --left)
      host.routes.push_back({some_prefix(rng), "eth1"});
    for (auto left = rng.below(6); left > 0; --left)
      host.protect.push_back({some_address(rng), static_cast<Role>(rng.below(4))});
    std::vector<Wanted> wanted;
    for (auto left = 1 + rng.below(4); left > 0; --left) {
      const IpNet prefix = some_prefix(rng);
      if (std::ranges::count(wanted, prefix, &Wanted::prefix) != 0) continue;
      wanted.push_back({.prefix = prefix, .via = {gateway(2)}});
    }
    const auto decisions = decide(wanted, host);
    for (std::uint32_t last = 0; last < 256; ++last)
      ++(check_address(wanted, decisions, host, Ipv4Addr{0xc0a80000 + last}) ? routed : kept);
  }
  // The generator must produce both outcomes often.
  CHECK(routed > kept / 10);
  CHECK(kept > routed / 10);
}

TEST_CASE("routes: gateways: the one in use stays until it falls silent and another answers") {
  Wanted wanted{.prefix = net("192.168.2.0/24"), .via = {gateway(2), gateway(3)}};
  const auto decided = [&] {
    return decide({wanted}, plain_host()).front();
  };
  CHECK(decided().chosen == 0U);
  wanted.next_hop = net("10.32.0.3/32").addr();
  CHECK(decided().chosen == 1U);
  wanted.via[1].reach = Reach::silent;
  CHECK(decided().chosen == 0U);
  wanted.via[0].reach = Reach::unreachable;
  CHECK(decided().chosen == 1U);
  wanted.via[1].facts.reset();
  CHECK(decided().state == State::unreachable);
  wanted.via[0].replaced = true;
  CHECK(decided().problems[0].ends_with("repeat weave route add"));
}

TEST_CASE("routes: gateways: one behind a dropping firewall is the last resort") {
  Wanted wanted{.prefix = net("192.168.2.0/24"), .via = {gateway(2), gateway(3)}};
  if (auto& facts = wanted.via[0].facts) facts->firewalled = true;
  CHECK(decide({wanted}, plain_host()).front().chosen == 1U);
  wanted.via[1].reach = Reach::unreachable;
  CHECK(decide({wanted}, plain_host()).front().chosen == 0U);
}

TEST_CASE("routes: failover: a gateway that restarts is kept for 3 s, and a silent one is not") {
  using namespace std::chrono_literals;
  Wanted wanted{.prefix = net("192.168.2.0/24"), .via = {gateway(2), gateway(3)}};
  Failover failover;
  TimePoint now{1h};
  const auto in_use_after = [&](Duration time) {
    now += time;
    failover.recall(now, TimePoint(), wanted);
    const auto decisions = decide({wanted}, plain_host());
    failover.record(now, decisions);
    return decisions.front().next_hop.value_or(IpAddr()).text();
  };
  CHECK(in_use_after(0s) == "10.32.0.2");
  wanted.via[0].reach = Reach::unreachable;
  CHECK(in_use_after(2s) == "10.32.0.2");
  wanted.via[0].reach = Reach::reachable;
  CHECK(in_use_after(2s) == "10.32.0.2");
  wanted.via[0].reach = Reach::unreachable;
  CHECK(in_use_after(2s) == "10.32.0.2");
  CHECK(in_use_after(1s) == "10.32.0.3");
  wanted.via = {gateway(2), gateway(3, Reach::silent)};
  CHECK(in_use_after(0s) == "10.32.0.2");
  failover.resume(now, wanted.prefix, net("10.32.0.3/32").addr());
  CHECK(in_use_after(4s) == "10.32.0.3");
  CHECK(in_use_after(1s) == "10.32.0.2");
}

TEST_CASE("routes: service: the default route counts only if there never was a better one") {
  const IpNet lan = net("192.168.2.0/24");
  std::vector<OwnRoute> routes = plain_host().routes;
  CHECK(check_service(lan, routes, false).works);
  CHECK_FALSE(check_service(lan, routes, true).works);
  routes.push_back({lan, "lan2"});
  CHECK(check_service(lan, routes, false).needs_own_route);
  CHECK(check_service(lan, routes, true).works);
  routes.back().forwards = false;
  CHECK_FALSE(check_service(lan, routes, true).works);
  CHECK(check_service(lan, routes, true).hint.ends_with("net/ipv4/conf/lan2/forwarding=1"));
}

TEST_CASE("routes: service: a container bridge inside the prefix does not replace the LAN") {
  const IpNet site = net("172.16.0.0/12");
  std::vector<OwnRoute> routes{{.to = site, .device = "lan", .usable = false},
                               {net("172.17.0.0/16"), "docker0"}};
  CHECK_FALSE(check_service(site, routes, false).works);
  routes.back().device = "br-lan";
  CHECK(check_service(site, routes, false).works);
}

TEST_CASE("routes: service: the default route does not replace a LAN inside a wider prefix") {
  const IpNet site = net("192.168.0.0/16");
  std::vector<OwnRoute> routes{{net("0.0.0.0/0"), "wan"}, {net("192.168.2.0/24"), "lan"}};
  const Service before = check_service(site, routes, false);
  CHECK(before.works);
  routes.back().usable = false;
  CHECK_FALSE(check_service(site, routes, before.has_inner_lan).works);
  routes.back() = {net("192.168.122.0/24"), "virbr0"};
  CHECK(check_service(site, routes, false).by_own_route);
}

TEST_CASE("routes: a gateway without carrier overrides its own route, and uses its partner") {
  Wanted wanted{.prefix = net("192.168.2.0/24"), .via = {gateway(1), gateway(3)}};
  wanted.via[0].self = true;
  if (auto& facts = wanted.via[0].facts) facts->unreached = {wanted.prefix};
  Host host = plain_host();
  host.routes.push_back({.to = wanted.prefix, .device = "lan2", .usable = false});
  const Decision decided = decide({wanted}, host).front();
  CHECK(decided.state == State::gateway);
  CHECK(decided.chosen == 1U);
  CHECK(decided.pieces == std::vector{net("192.168.2.0/25"), net("192.168.2.128/25")});
}

TEST_CASE("routes: a route that rejects counts only if it is not wider than the prefix") {
  const Wanted wanted{.prefix = net("192.168.2.0/24"), .via = {gateway(2)}};
  Host host = plain_host();
  host.routes.push_back({.to = net("192.168.0.0/16"), .usable = false, .rejects = true});
  CHECK(decide({wanted}, host).front().state == State::active);
  host.routes.back().to = wanted.prefix;
  CHECK(decide({wanted}, host).front().state == State::local);
}

TEST_CASE("routes: a prefix around the containers' range leaves that range alone") {
  const auto decided = decide({{.prefix = net("10.0.0.0/8"), .via = {gateway(2)}}}, plain_host());
  CHECK(captures(decided.front().pieces, {}, net("10.1.0.1/32").addr()));
  CHECK_FALSE(captures(decided.front().pieces, {}, net("10.40.0.1/32").addr()));
}

TEST_CASE("routes: list: a bad line is named, and the others count") {
  const RouteList list = parse_route_list(
      "192.168.2.0/24 via a,b no-masquerade\r\n127.0.0.0/8 via a; default via a for c\n"
      "192.168.2.0/24 via c\ndefault via a\n");
  CHECK(write_route_list(list.lines) ==
        "192.168.2.0/24 via a,b no-masquerade\ndefault via a for c\n");
  CHECK(list.errors.size() == 3);
}

TEST_CASE("routes: proxy: the host is found in each form of the variables") {
  CHECK(proxy_host("http://user:p@ss@proxy.example:3128/") == "proxy.example");
  CHECK(proxy_host("socks5://[fd00::1]:1080") == "fd00::1");
  CHECK(proxy_host("192.168.2.1:8080") == "192.168.2.1");
}

TEST_CASE(
    "routes: a tag adds at most eight gateways, and gives a host one exit host without a loop") {
  auto lines = parse_route_list(
                   "10.1.0.0/16 via tag:all,z; default via tag:out for tag:web;"
                   "default via y for tag:all,c; 10.2.0.0/16 via tag:none")
                   .lines;
  expand_tags(lines, {{"tag:all", {"a", "b", "c", "d", "e", "f", "g", "h"}},
                      {"tag:out", {"a", "c"}},
                      {"tag:web", {"a", "b", "c"}}});
  CHECK(write_route_list(lines) ==
        "10.1.0.0/16 via a,b,c,d,e,f,g,z\ndefault via a for tag:web,b\n"
        "default via y for tag:all,c,d,e,f,g,h\n10.2.0.0/16 via tag:none\n");
}
