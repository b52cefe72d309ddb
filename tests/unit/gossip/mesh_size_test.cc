// SPDX-License-Identifier: Apache-2.0
// Meshes that are too large for all pairs to connect, by default or by a limit, and how their hosts
// learn of a failure.
#include <algorithm>
#include <cstddef>

#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"

using namespace weft;
using namespace weft::gossip;
using namespace weft::gossip::testing;

namespace {

HostOptions by_default() {
  return {.partial_mesh = true, .owns_ipam = false};
}

std::vector<std::string> addresses(unsigned last) {
  std::vector<std::string> all;
  for (unsigned i = 1; i <= last; ++i)
    all.push_back(address_of(i).ip.text());
  return all;
}

void start(Mesh& mesh, unsigned first, unsigned last, const HostOptions& options,
           const std::vector<std::string>& targets) {
  for (unsigned i = first; i <= last; ++i)
    mesh.start(i, options, targets);
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 60s));
}

struct Totals {
  std::size_t links = 0;
  std::size_t fewest = SIZE_MAX;
  std::size_t most = 0;
  std::size_t dials = 0;
  std::size_t closed = 0;
  std::size_t problems = 0;  // targets and refusals that the status would report
};

Totals totals(Mesh& mesh, unsigned hosts) {
  Totals sum;
  for (unsigned i = 1; i <= hosts; ++i) {
    const Host& host = mesh.host(i);
    sum.links += host.ready.size();
    sum.fewest = std::min(sum.fewest, host.ready.size());
    sum.most = std::max(sum.most, host.ready.size());
    sum.dials += host.dials;
    sum.closed += host.gone.size();
    for (const LinkStatus& link : mesh.node(i).status(mesh.now()).links) {
      const bool counts = link.outbound ? !link.target.empty() : link.peer != name_of(i);
      if (counts && !link.error.empty() && !link.at_limit && !link.retry_never) ++sum.problems;
    }
  }
  return sum;
}

void check_stable(Mesh& mesh, unsigned hosts) {
  const Totals before = totals(mesh, hosts);
  mesh.run_for(70s);
  const Totals after = totals(mesh, hosts);
  CHECK(after.dials == before.dials);
  CHECK(after.closed == before.closed);
  CHECK(after.problems == 0);
  CHECK(mesh.converged());
}

LinkId link_to(Mesh& mesh, unsigned from, unsigned to) {
  for (const auto& [id, link] : mesh.host(from).ready) {
    if (link.peer == name_of(to)) return id;
  }
  FAIL("no link from " << from << " to " << to);
  return {};
}

unsigned first_peer(Mesh& mesh, unsigned of, bool linked) {
  unsigned peer = of + 1;
  while (mesh.linked(of, peer) != linked)
    ++peer;
  return peer;
}

void send_for(Mesh& mesh, unsigned from, unsigned to, unsigned reports) {
  for (unsigned i = 0; i < reports; ++i) {
    mesh.act(from,
             [&](Node& node, Effects& out) { node.on_traffic(mesh.now(), name_of(to), out); });
    mesh.run_for(5s);
  }
}

void check_busy_pair(Mesh& mesh) {
  unsigned peer = first_peer(mesh, 10, false);
  while (LinkPlan::selects(name_of(10), name_of(peer), LinkPlan::kKept, 80) ||
         mesh.linked(10, peer))
    ++peer;
  send_for(mesh, 10, peer, 2);
  mesh.run_for(20s);
  CHECK_FALSE(mesh.linked(10, peer));
  send_for(mesh, 10, peer, 3);
  CHECK(mesh.linked(10, peer));
  mesh.run_for(4min);
  CHECK(mesh.linked(10, peer));
  mesh.run_for(2min);
  CHECK_FALSE(mesh.linked(10, peer));
}

void check_suspicion(Mesh& mesh, unsigned hosts) {
  const unsigned suspect = first_peer(mesh, 20, true);
  const LinkId link = link_to(mesh, 20, suspect);
  for (int i = 0; i < 3; ++i) {
    mesh.act(20, [&](Node& node, Effects& out) { node.on_overlay_overdue(mesh.now(), link, out); });
    mesh.run_for(100ms);
  }
  for (unsigned i = 1; i <= hosts; ++i) {
    CAPTURE(i);
    CHECK(mesh.host(i).suspected.size() == (i != 20 && mesh.linked(i, suspect) ? 1 : 0));
  }
}

}  // namespace

TEST_CASE("size: default: 64 hosts form a full mesh, and a larger one thins out and stays so") {
  Mesh mesh;
  start(mesh, 1, 64, by_default(), addresses(3));
  mesh.run_for(30s);
  CHECK(totals(mesh, 64).fewest == 63);

  start(mesh, 65, 80, by_default(), addresses(3));
  mesh.run_for(30s);
  const Totals thinned = totals(mesh, 80);
  CHECK(thinned.links <= 80 * LinkPlan::kKept);
  CHECK(thinned.fewest >= 14);
  CHECK(thinned.most <= 50);
  check_stable(mesh, 80);

  mesh.start(81, by_default(), addresses(3));
  CHECK(mesh.run_until([&] { return mesh.converged() && mesh.host(81).ready.size() >= 14; }, 5s));
  check_busy_pair(mesh);
  check_suspicion(mesh, 81);

  // A host that stops causes no other connection to open or close.
  const Totals before = totals(mesh, 80);
  const std::size_t lost = mesh.host(81).ready.size();
  mesh.kill(81);
  mesh.run_for(30s);
  CHECK(totals(mesh, 80).links == before.links - lost);
  CHECK(totals(mesh, 80).closed == before.closed + lost);
}

TEST_CASE(
    "size: default: hosts that start together wait for the size before they dial each other") {
  constexpr unsigned kHosts = 80;
  Mesh mesh;
  for (unsigned i = 1; i <= kHosts; ++i) {
    mesh.start(i, by_default(), addresses(1));
    if (i % 20 == 0) mesh.run_for(2s);
  }
  CHECK(mesh.host(1).ready.size() == kHosts - 1);
  CHECK(totals(mesh, kHosts).links == 2 * (kHosts - 1));
  mesh.run_for(JoinWave::kQuiet + 3s);
  CHECK(totals(mesh, kHosts).fewest >= 14);
}

TEST_CASE("size: default: a wave of joins that never ends delays discovery for a bounded time") {
  Mesh mesh;
  unsigned hosts = 20;
  for (unsigned i = 1; i <= hosts; ++i)
    mesh.start(i, by_default(), addresses(1));
  for (Duration waited{}; waited < JoinWave::kWaitMax + 2s; waited += 2s) {
    if (waited < JoinWave::kWaitMax) CHECK_FALSE(mesh.linked(2, 3));
    mesh.run_for(2s);
    mesh.start(++hosts, by_default(), addresses(1));
  }
  CHECK(mesh.linked(2, 3));
}

TEST_CASE("size: default: with all hosts as targets, few are dialed and a dead one is reported") {
  constexpr unsigned kHosts = 80;
  Mesh mesh;
  start(mesh, 1, kHosts, by_default(), addresses(kHosts));
  mesh.run_for(30s);
  const Totals formed = totals(mesh, kHosts);
  CHECK(formed.links <= kHosts * LinkPlan::kKept);
  CHECK(formed.dials <= kHosts * std::size_t{45});
  check_stable(mesh, kHosts);

  mesh.kill(kHosts);
  mesh.run_for(15s);
  CHECK(totals(mesh, kHosts - 1).problems == kHosts - 1);
}

TEST_CASE("size: default: the few connections between two sites all stay open") {
  constexpr unsigned kHosts = 76;
  constexpr unsigned kSite = 38;
  constexpr unsigned kBridges = 4;
  Mesh mesh;
  for (unsigned a = 1; a <= kSite; ++a) {
    for (unsigned b = kSite + 1; b <= kHosts; ++b) {
      if (a > kBridges || b != a + kSite) mesh.cut(a, b);
    }
  }
  for (unsigned i = 1; i <= kHosts; ++i) {
    std::vector<std::string> targets{address_of(i <= kSite ? 1 : kSite + 1).ip.text()};
    if (i <= kBridges) targets.push_back(address_of(i + kSite).ip.text());
    mesh.start(i, by_default(), targets);
  }
  mesh.run_for(60s);
  CHECK(mesh.converged());
  for (unsigned i = 1; i <= kBridges; ++i)
    CHECK(mesh.linked(i, i + kSite));
}

TEST_CASE("size: limit: a mesh that grows host by host has room for each, and reports no problem") {
  constexpr unsigned kHosts = 40;
  constexpr std::size_t kLimit = 10;
  Mesh mesh;
  for (unsigned i = 1; i <= kHosts; ++i) {
    CAPTURE(i);
    mesh.start(i, {.conn_limit = kLimit, .owns_ipam = false}, addresses(3));
    mesh.run_for(5s);
    CHECK(mesh.host(i).ready.size() >= std::min<std::size_t>(i - 1, kLimit / 2));
  }
  mesh.run_for(1min);
  CHECK(totals(mesh, kHosts).most <= kLimit);
  CHECK(totals(mesh, kHosts).fewest >= kLimit / 2);
  check_stable(mesh, kHosts);
}

TEST_CASE("size: dials: eight start at a time, and silent addresses give their turns up") {
  SeededRng rng(1);
  Connector connector({}, rng);
  std::vector<Target> targets;
  for (const std::string& address : addresses(20))
    targets.push_back(*Target::parse(address));
  const TimePoint now(1h);
  connector.add(now, targets, false);
  const auto first = connector.plan(now, {}).dial;
  REQUIRE(first.size() == kHandshakesMax);
  CHECK(connector.plan(now + 10ms, {}).dial.empty());
  connector.on_connected(first.front(), name_of(1));
  CHECK(connector.plan(now + 20ms, {}).dial.size() == 1);
  CHECK(connector.next_deadline() == now + kHandshakeTurn);
  CHECK(connector.plan(now + kHandshakeTurn, {}).dial.size() == kHandshakesMax - 1);
}

TEST_CASE("health: a member's dial that timed out is no refusal, and a stranger's is") {
  Mesh mesh;
  start(mesh, 1, 3, by_default(), addresses(1));
  const auto failures = [&] {
    return std::ranges::count_if(mesh.node(1).status(mesh.now()).links, [](const LinkStatus& link) {
      return !link.outbound && !link.error.empty() && link.peer != name_of(1);
    });
  };
  const auto hang_up = [&](Endpoint from) {
    const auto id = mesh.punch(1, from);
    REQUIRE(id);
    mesh.act(1, [&](Node& node, Effects& out) {
      Bytes header;
      Writer(header).bytes(as_bytes("weave")).u8(1).u8(2);
      node.on_bytes(mesh.now(), *id, header, out);
      node.on_closed(mesh.now(), *id, "reset", out);
    });
  };
  hang_up(address_of(2, 40000));
  hang_up(Endpoint());
  CHECK(failures() == 0);
  hang_up(address_of(99, 40000));
  CHECK(failures() == 1);
}

TEST_CASE("health: a pending link is closed soon after its other end has given it up") {
  Mesh mesh;
  mesh.overlays_work = false;
  for (unsigned i = 1; i <= 3; ++i)
    mesh.start(i, {}, addresses(i - 1));
  mesh.run_for(10s);
  const LinkId link = link_to(mesh, 2, 3);
  // As if its address had changed: the other end gets no reset.
  mesh.cut(2, 3);
  mesh.act(2, [&](Node& node, Effects& out) { node.on_closed(mesh.now(), link, "moved", out); });
  mesh.run_for(1s);
  REQUIRE(mesh.linked(3, 2));
  CHECK(mesh.run_until([&] { return !mesh.linked(3, 2); }, 6s));
  CHECK(mesh.linked(3, 1));
}

TEST_CASE("health: stall: the link stays without routes, and distant hosts report the peer") {
  Mesh mesh;
  mesh.start(1, {.discovery = false});
  mesh.start(2, {.discovery = false}, {"10.99.0.1"});
  mesh.start(3, {.discovery = false}, {"10.99.0.2"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 10s));
  const LinkId link = link_to(mesh, 2, 3);
  mesh.act(2, [&](Node& node, Effects& out) {
    node.on_overlay_answering(mesh.now(), link, false, out);
    node.on_overlay_stalled(mesh.now(), link, out);
  });
  mesh.run_for(2s);
  CHECK_FALSE(mesh.node(1).routes().unicast().contains(name_of(3)));
  CHECK(mesh.node(1).status(mesh.now()).unrouted.empty());
  mesh.run_for(5s);
  CHECK(mesh.node(1).status(mesh.now()).unrouted == std::vector{name_of(3)});

  mesh.act(
      2, [&](Node& node, Effects& out) { node.on_overlay_answering(mesh.now(), link, true, out); });
  CHECK(mesh.run_until([&] { return mesh.converged(); }, 2s));
  CHECK(mesh.node(1).status(mesh.now()).unrouted.empty());
  CHECK(mesh.host(2).gone.empty());
}

TEST_CASE("health: stall: beside an older host the link is closed, so that it loses the peer") {
  Mesh mesh;
  mesh.start(1, {.discovery = false, .delta = false});
  mesh.start(2, {.discovery = false}, {"10.99.0.1"});
  mesh.start(3, {.discovery = false}, {"10.99.0.2"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 10s));
  const LinkId link = link_to(mesh, 2, 3);
  mesh.cut(2, 3);
  mesh.act(2, [&](Node& node, Effects& out) { node.on_overlay_stalled(mesh.now(), link, out); });
  CHECK(mesh.run_until([&] { return !mesh.node(1).reachable(name_of(3)); }, 2s));
}

TEST_CASE("health: limit: a host whose links are all silent rejoins without its dead neighbors") {
  bool answering = false;
  SUBCASE("silent") {}
  SUBCASE("answering") {
    answering = true;
  }
  const HostOptions options{.discovery = false, .conn_limit = 2};
  Mesh mesh;
  mesh.start(1, options);
  mesh.start(2, options, {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 10s));
  const LinkId link = link_to(mesh, 2, 1);
  mesh.cut(1, 2);
  mesh.act(2, [&](Node& node, Effects& out) {
    node.on_overlay_answering(mesh.now(), link, answering, out);
  });
  mesh.start(3, options, {"10.99.0.2"});
  CHECK(mesh.run_until([&] { return mesh.node(3).reachable(name_of(1)); }, 2s) == answering);
  CHECK(mesh.linked(3, 2));
}
