// SPDX-License-Identifier: Apache-2.0
// Traffic takes the near way: over private addresses within a subnet, and through the nearest
// relay.
#include <doctest/doctest.h>

#include "gossip/relay_choice.h"
#include "tests/unit/gossip/mesh_harness.h"

namespace mesh_near_test {

using namespace weft;
using namespace weft::gossip;
using namespace weft::gossip::testing;

namespace {

// Host `to` learns that `peer` has the private address of `holder`.
void report(Mesh& mesh, unsigned to, unsigned peer, unsigned holder) {
  const LanNeighbor neighbor{.outside = address_of(peer).ip, .inside = private_address_of(holder)};
  mesh.act(to, [&](Node& node, Effects& out) {
    node.set_lan_addresses(mesh.now(), {{name_of(peer), {neighbor}}}, out);
  });
}

void start_pair(Mesh& mesh) {
  mesh.start(1);
  mesh.start(2, {}, {"10.99.0.1"});
  mesh.run_for(5s);
}

bool is_linked_at(Mesh& mesh, unsigned host, Endpoint remote) {
  const auto links = mesh.node(host).status(mesh.now()).links;
  return std::ranges::any_of(links, [&](const LinkStatus& link) {
    return link.state == LinkState::established && link.address.ip == remote.ip;
  });
}

using Edges = std::set<std::pair<unsigned, unsigned>>;

Routes routes_of(unsigned self, Edges edges) {
  for (const auto& [a, b] : Edges(edges))
    edges.emplace(b, a);
  std::map<PeerName, PeerRecord> peers;
  for (const auto& [a, b] : edges) {
    peers[name_of(a)].name = name_of(a);
    peers[name_of(a)].connections.push_back({.peer = name_of(b), .established = true});
  }
  Routes routes(name_of(self));
  routes.recalculate(peers);
  return routes;
}

PeerName parent_of(const RelayChoice::Tables& tables, PeerName origin) {
  return (tables.broadcast_parents.contains(origin) ? tables.broadcast_parents : tables.unicast)
      .at(origin);
}

}  // namespace

TEST_CASE("near: a connection moves to the private addresses and stays, even with an older peer") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Mesh mesh(seed);
    start_pair(mesh);
    const bool both_know = seed % 2 == 0;
    report(mesh, 2, 1, 1);
    if (both_know) report(mesh, 1, 2, 2);
    mesh.run_for(both_know ? 1s : 120s);
    CHECK(is_linked_at(mesh, 2, private_address_of(1)));
    CHECK(mesh.node(2).status(mesh.now()).links.size() == 1);
    const std::size_t dials = mesh.host(1).dials + mesh.host(2).dials;
    mesh.run_for(10min);
    CHECK(mesh.host(1).dials + mesh.host(2).dials == dials);
  }
}

TEST_CASE("near: a private address of another site disturbs nothing, and is not in the status") {
  Mesh mesh;
  start_pair(mesh);
  report(mesh, 2, 1, 9);
  mesh.run_for(1min);
  CHECK(mesh.node(2).status(mesh.now()).links.size() == 1);
  // A host of another mesh gets that address, and is dialed only once.
  mesh.start(9, {.password = "theirs"});
  const std::size_t dials = mesh.host(2).dials;
  mesh.run_for(1h);
  CHECK(mesh.host(2).dials == dials + 1);
  CHECK(mesh.host(2).gone.empty());
}

TEST_CASE("near: a member here is not dialed for a host of another site with the same address") {
  Mesh mesh;
  start_pair(mesh);
  mesh.start(3, {}, {"172.31.0.2"});
  mesh.run_for(5s);
  const std::size_t dials = mesh.host(2).dials;
  report(mesh, 2, 1, 3);
  mesh.run_for(10min);
  CHECK(mesh.host(2).dials == dials);
}

TEST_CASE("near: a private network that carries no frames is left for the public addresses") {
  Mesh mesh;
  start_pair(mesh);
  mesh.overlays_work = false;
  report(mesh, 2, 1, 1);
  mesh.run_for(2min);
  const LinkReady& pending = mesh.host(2).ready.begin()->second;
  REQUIRE(pending.remote == private_address_of(1));
  mesh.overlays_work = true;
  mesh.act(2, [&, id = pending.link](Node& node, Effects& out) {
    node.on_overlay_failed(mesh.now(), id, "no UDP", out);
  });
  mesh.act(2, [&](Node& node, Effects& out) { node.set_lan_addresses(mesh.now(), {}, out); });
  report(mesh, 2, 1, 1);
  mesh.run_for(10min);
  CHECK(is_linked_at(mesh, 2, address_of(1)));
}

TEST_CASE("near: hosts without a hub return to their public addresses when the subnet fails") {
  Mesh mesh;
  start_pair(mesh);
  mesh.start(3, {}, {"10.99.0.1"});
  report(mesh, 2, 3, 3);
  report(mesh, 3, 2, 2);
  mesh.run_for(5s);
  REQUIRE(is_linked_at(mesh, 2, private_address_of(3)));
  mesh.kill(1);
  mesh.cut(2, 3);
  mesh.run_for(2h);
  mesh.dead = {private_address_of(2).ip, private_address_of(3).ip};
  mesh.heal(2, 3);
  CHECK(mesh.run_until([&] { return is_linked_at(mesh, 2, address_of(3)); }, 30s));
}

TEST_CASE(
    "near: a host that reboots is no copy, if its old link is silent or at its other address") {
  for (const bool silent : {false, true}) {
    Mesh mesh;
    mesh.start(1);
    mesh.start(2, {}, {"172.31.0.1"});
    if (!silent) report(mesh, 1, 2, 2);
    mesh.run_for(5s);
    mesh.lose_power(2);
    mesh.act(1, [&](Node& node, Effects& out) {
      node.on_overlay_answering(mesh.now(), mesh.host(1).ready.begin()->first, !silent, out);
    });
    mesh.start(2, {}, {"10.99.0.1"});
    mesh.run_for(500ms);
    CHECK_FALSE(mesh.node(1).status(mesh.now()).name_collision);
    CHECK(mesh.linked(2, 1));
  }
}

TEST_CASE("near: the nearer of two relays is chosen, and jitter does not change the choice") {
  const Routes routes = routes_of(1, {{1, 2}, {1, 3}, {2, 4}, {3, 4}});
  RelayChoice choice;
  const auto relay = [&](Duration second, Duration third) {
    choice.on_round_trips({{name_of(2), second}, {name_of(3), third}});
    return choice.apply(routes).unicast.at(name_of(4));
  };
  CHECK(relay(900us, 100us) == name_of(2));
  CHECK(relay(80ms, 10ms) == name_of(3));
  CHECK(relay(80ms, 70ms) == name_of(3));
  CHECK(relay(76ms, 77ms) == name_of(3));
  CHECK(relay(40ms, 77ms) == name_of(2));
}

TEST_CASE(
    "near: whatever the distances, each route is a shortest one and floods keep their parent") {
  constexpr unsigned kHosts = 12;
  SeededRng rng(1);
  int changed = 0;
  for (int round = 0; round < 50; ++round) {
    Edges edges;
    for (unsigned i = 2; i <= kHosts; ++i) {
      edges.emplace(i, 1 + rng.below(i - 1));
      edges.emplace(i, 1 + rng.below(i - 1));
    }
    std::map<PeerName, RelayChoice::Tables> by_name;
    std::map<PeerName, RelayChoice::Tables> nearest;
    for (unsigned i = 1; i <= kHosts; ++i) {
      const Routes routes = routes_of(i, edges);
      RelayChoice choice;
      by_name[name_of(i)] = choice.apply(routes);
      std::map<PeerName, Duration> trips;
      for (unsigned other = 1; other <= kHosts; ++other) {
        if (rng.below(5) != 0) trips[name_of(other)] = std::chrono::milliseconds(rng.below(100));
      }
      if (i % 4 != 0) choice.on_round_trips(trips);  // the others are older hosts
      nearest[name_of(i)] = choice.apply(routes);
    }
    const auto hops = [](const auto& tables, PeerName at, PeerName to) {
      unsigned count = 0;
      for (; at != to && count <= kHosts; ++count)
        at = tables.at(at).unicast.at(to);
      return count;
    };
    for (const auto& [from, tables] : nearest) {
      changed += tables.unicast != by_name[from].unicast ? 1 : 0;
      for (const auto& [to, hop] : tables.unicast) {
        REQUIRE(hops(nearest, from, to) == hops(by_name, from, to));
        REQUIRE(parent_of(tables, to) == parent_of(by_name[from], to));
      }
    }
  }
  CHECK(changed > 100);
}

}  // namespace mesh_near_test
