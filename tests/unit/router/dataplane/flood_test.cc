// SPDX-License-Identifier: Apache-2.0
// Broadcasts through the real route calculation, data plane and packet workers, while hosts hold
// different views of the topology. These threads together must deliver only one copy, because the
// kernel path may deliver another.
#include <doctest/doctest.h>

#include "gossip/routes.h"
#include "tests/unit/router/dataplane/address_frames.h"
#include "tests/unit/router/dataplane/swift_world.h"

namespace weft::test {
namespace {

constexpr std::size_t kHosts = 8;
constexpr std::size_t kLast = kHosts - 1;

using Edge = std::pair<std::size_t, std::size_t>;  // the lower host first
using View = std::set<Edge>;
using Copies = std::vector<std::size_t>;  // by host

enum class Kind : std::uint8_t { marked, unmarked, sleeve, mixed };
constexpr std::array kKinds{Kind::marked, Kind::unmarked, Kind::sleeve, Kind::mixed};

View full_mesh(std::size_t hosts) {
  View view;
  for (std::size_t b = 0; b < hosts; ++b) {
    for (std::size_t a = 0; a < b; ++a)
      view.emplace(a, b);
  }
  return view;
}

View with(View view, const View& more) {
  view.insert(more.begin(), more.end());
  return view;
}

dataplane::Routes routes_of(std::size_t host, const View& view) {
  std::map<PeerName, gossip::PeerRecord> peers;
  for (std::size_t a = 0; a < kHosts; ++a) {
    gossip::PeerRecord& record = peers[peer_name(a + 1)];
    record.name = peer_name(a + 1);
    for (std::size_t b = 0; b < kHosts; ++b) {
      if (!view.contains({std::min(a, b), std::max(a, b)})) continue;
      record.connections.push_back({.peer = peer_name(b + 1), .established = true});
    }
  }
  gossip::Routes routes(peer_name(host + 1));
  routes.recalculate(peers);
  return {.unicast = routes.unicast(),
          .broadcast_hops = routes.broadcast_of_all(),
          .broadcast_parents = routes.broadcast_parents()};
}

// Every pair of hosts has a tunnel, so that no copy that a view asks for is lost.
class Network {
 public:
  explicit Network(Kind kind) {
    for (std::size_t i = 0; i < kHosts; ++i)
      world_.add_host(kind != Kind::sleeve && (kind != Kind::mixed || i % 3 != 0));
    for (const auto& [a, b] : full_mesh(kHosts)) {
      world_.marks_floods = kind == Kind::marked || (kind == Kind::mixed && (a + b) % 2 == 0);
      world_.connect(a, b);
    }
    world_.run_for(3s);
  }

  void show(std::size_t host, const View& view) {
    world_.host(host).plane.on_routes(routes_of(host, view));
    world_.settle(host);
  }
  void show_all(const View& view) {
    for (std::size_t host = 0; host < kHosts; ++host)
      show(host, view);
  }

  // Stops at a second copy, because a storm would never end.
  Copies broadcast(std::size_t source, MacAddr to = kBroadcast) {
    for (std::size_t host = 0; host < kHosts; ++host)
      world_.host(host).injected.clear();
    world_.recorded.clear();
    ++sent_;
    // ARP is flooded even if it is unicast.
    Bytes frame = is_at(ipv4_on(1), mac(source + 1), ipv4_on(2), to);
    Writer(frame).u64(sent_);
    world_.capture(source, frame, sent_ % 2);
    world_.run_until([this] { return std::ranges::max(copies()) > 1; }, 20ms);
    return copies();
  }

 private:
  Copies copies() {
    Copies counts;
    for (std::size_t host = 0; host < kHosts; ++host)
      counts.push_back(world_.host(host).injected.size());
    return counts;
  }

  SwiftWorld world_;
  std::size_t sent_ = 0;
};

Copies once_if_reachable(std::size_t source, const View& view) {
  const auto unicast = routes_of(source, view).unicast;
  Copies copies;
  for (std::size_t host = 0; host < kHosts; ++host)
    copies.push_back(host != source && unicast.contains(peer_name(host + 1)) ? 1 : 0);
  return copies;
}

// The topology after a host has joined, restarted or left, or after a partition or its end.
View changed(View view, Rng& rng) {
  const std::size_t host = rng.below(kHosts);
  const std::uint64_t side = rng.next();
  const std::uint64_t density = 1 + rng.below(4);
  const std::uint64_t event = rng.below(4);
  for (const Edge& edge : full_mesh(kHosts)) {
    const bool at_host = edge.first == host || edge.second == host;
    const bool crosses = (((side >> edge.first) ^ (side >> edge.second)) & 1U) != 0;
    if (!(event < 2 ? at_host : crosses)) continue;
    view.erase(edge);
    if (event != 3 && rng.below(4) < density) view.insert(edge);
  }
  return view;
}

// A host knows its own links at once, and has heard of some of the other changes.
View partly_updated(std::size_t host, View view, const View& truth, Rng& rng) {
  const std::uint64_t heard = rng.below(4);
  for (const Edge& edge : full_mesh(kHosts)) {
    if (edge.first != host && edge.second != host && rng.below(4) >= heard) continue;
    view.erase(edge);
    if (truth.contains(edge)) view.insert(edge);
  }
  return view;
}

// The last host joins a full mesh with `links` links, and each neighbor knows only of its own.
void join(Network& network, std::size_t links) {
  const View before = full_mesh(kLast);
  View own = before;
  network.show_all(before);
  for (std::size_t host = 0; host < links; ++host) {
    own.emplace(host, kLast);
    network.show(host, with(before, {{host, kLast}}));
  }
  network.show(kLast, own);
}

void check_random_history(Kind kind) {
  Network network(kind);
  SeededRng rng(1 + static_cast<std::uint64_t>(kind));
  View truth = full_mesh(kHosts);
  std::vector<View> views(kHosts, truth);
  for (int step = 1; step <= 90; ++step) {
    CAPTURE(step);
    truth = changed(truth, rng);
    const bool agree = step % 3 == 0;
    for (std::size_t host = 0; host < kHosts; ++host) {
      views[host] = agree ? truth : partly_updated(host, views[host], truth, rng);
      network.show(host, views[host]);
    }
    for (std::size_t source = 0; source < kHosts; ++source) {
      CAPTURE(source);
      const Copies copies = network.broadcast(source);
      REQUIRE(std::ranges::max(copies) <= 1);
      if (agree) REQUIRE(copies == once_if_reachable(source, truth));
    }
  }
}

}  // namespace

TEST_CASE("flood: join: a newcomer's broadcast reaches every host once") {
  for (const Kind kind : kKinds) {
    CAPTURE(kind);
    Network network(kind);
    for (std::size_t links = 1; links <= kLast; ++links) {
      CAPTURE(links);
      join(network, links);
      CHECK(network.broadcast(kLast) == Copies{1, 1, 1, 1, 1, 1, 1, 0});
    }
  }
}

TEST_CASE("flood: join: with marks, a newcomer that has all its links causes no duplicate") {
  Network network(Kind::marked);
  join(network, kLast);
  CHECK(network.broadcast(kLast) == Copies{1, 1, 1, 1, 1, 1, 1, 0});
}

TEST_CASE("flood: join: with marks, a frame for an unknown address arrives once, too") {
  Network network(Kind::marked);
  join(network, 5);
  CHECK(network.broadcast(kLast, mac(99)) == Copies{1, 1, 1, 1, 1, 1, 1, 0});
}

TEST_CASE("flood: join: a newcomer gets the broadcasts of hosts that have not heard of it") {
  for (const Kind kind : kKinds) {
    CAPTURE(kind);
    Network network(kind);
    join(network, 1);
    CHECK(network.broadcast(4) == Copies{1, 1, 1, 1, 0, 1, 1, 1});
  }
}

TEST_CASE("flood: views differ: a broadcast arrives although the expected parent sends none") {
  for (const Kind kind : kKinds) {
    CAPTURE(kind);
    Network network(kind);
    const View view{{0, 2}, {2, 4}};
    network.show_all(view);
    network.show(4, with(view, {{0, 1}, {1, 4}}));
    CHECK(network.broadcast(0) == Copies{0, 0, 1, 0, 1, 0, 0, 0});
  }
}

TEST_CASE("flood: views agree: a broadcast goes on where the parent is not the next hop") {
  Network network(Kind::marked);
  // Host 0 routes to host 5 through 2 and 3, but the tree of host 5 reaches it through 4 and 1.
  const View view{{0, 1}, {0, 2}, {1, 4}, {2, 3}, {3, 5}, {4, 5}, {0, 6}};
  REQUIRE(routes_of(0, view).unicast.at(peer_name(6)) == peer_name(3));
  network.show_all(view);
  CHECK(network.broadcast(5) == Copies{1, 1, 1, 1, 1, 0, 1, 0});
}

TEST_CASE("flood: random histories: at most one copy, and exactly one once views agree") {
  for (const Kind kind : kKinds) {
    CAPTURE(kind);
    check_random_history(kind);
  }
}

}  // namespace weft::test
