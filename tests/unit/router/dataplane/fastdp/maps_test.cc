// SPDX-License-Identifier: Apache-2.0
// What is stored in the kernel's maps, seen by a reader who may look between any two stores.
#include "router/dataplane/fastdp/core/maps.h"

#include <array>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "router/dataplane/fastdp/programs/layout.h"

namespace maps_test {

using namespace weft;
using namespace weft::fastdp;
using namespace std::chrono_literals;

namespace {

PeerName peer(std::uint64_t n) {
  return PeerName::from_u48(n);
}
ShortId id(std::uint64_t n) {
  return *ShortId::make(n);
}
Ipv4Addr address(std::uint64_t n) {
  return {0x0a630000U + static_cast<std::uint32_t>(n)};
}

struct Kernel {
  std::vector<std::uint64_t> link = std::vector<std::uint64_t>(WEFT_SHORT_IDS);
  std::vector<std::uint64_t> route = link, tree = link, want = link;
  std::vector<std::uint64_t> hop = std::vector<std::uint64_t>(WEFT_HOPS);
  std::map<std::uint64_t, std::uint64_t> near;
  std::uint64_t own = WEFT_SHORT_IDS;
  std::vector<std::uint64_t> forgotten;  // IDs behind which no address is known any more

  void apply(const Store& s) {
    switch (s.table) {
      case Table::own_id:
        own = s.value;
        return;
      case Table::link:
        link.at(s.key) = s.value;
        return;
      case Table::route:
        route.at(s.key) = s.value;
        return;
      case Table::tree:
        tree.at(s.key) = s.value;
        return;
      case Table::hop:
        hop.at(s.key) = s.value;
        return;
      case Table::want:
        want.at(s.key) = s.value;
        return;
      case Table::near:
        near[s.key] = s.value;
        return;
      case Table::macs:
      case Table::mac_here:
        return;
      case Table::macs_of:
        forgotten.push_back(s.key);
        return;
    }
  }
  Maps::Held held() const {
    return {.own = id(own), .link = link, .route = route, .tree = tree, .hop = hop};
  }
  // Returns 0 if there is no route.
  std::uint64_t next_hop(std::uint64_t destination) const {
    return (route[destination] & WEFT_ROUTE) != 0 ? route[destination] % WEFT_SHORT_IDS : 0;
  }
  bool on_tree(std::uint64_t origin, std::uint64_t sender) const {
    return weft_route_is_off_tree(route[origin], address(sender).value) == 0;
  }
  std::vector<std::uint64_t> hops_of(std::uint64_t origin) const {
    std::vector<std::uint64_t> hops;
    for (std::uint32_t i = 0; i < weft_tree_count(tree[origin]); ++i)
      hops.push_back(hop[(weft_tree_first(tree[origin]) + i) % WEFT_HOPS]);
    return hops;
  }
};

using Ids = std::vector<std::uint64_t>;

// Peer n has the ID n; we are peer 1, and all others are neighbours.
struct Scene {
  explicit Scene(std::size_t peers, Maps::Config config = {.us = peer(1)}) : maps(config) {
    std::map<PeerName, ShortId> ids;
    std::map<PeerName, PeerName> unicast;
    Maps::Trees trees;
    for (std::size_t n = 1; n <= peers; ++n) {
      ids.emplace(peer(n), id(n));
      trees[peer(n)];
      if (n == 1) continue;
      unicast[peer(n)] = peer(n);
      trees[peer(1)].push_back(peer(n));
      maps.watch(now, peer(n), address(n), n);
    }
    maps.set_ids(ids);
    maps.set_routes(unicast, trees);
    settle();
  }
  std::vector<Store> settle() {
    std::vector<Store> stores;
    maps.settle(now, stores);
    for (const Store& s : stores) {
      kernel.apply(s);
      // A copy for a hop whose link is gone would be lost.
      for (const std::uint64_t hop : kernel.hops_of(1)) {
        if (check_hops) CHECK(kernel.link[hop] != 0);
      }
    }
    return stores;
  }

  TimePoint now{1h};
  Maps maps;
  Kernel kernel;
  bool check_hops = true;
};

}  // namespace

TEST_CASE("fastdp: maps: MAC addresses are numbers as the programs read them") {
  CHECK(mac_key(MacAddr{0x0180c2000000}) == 0xc28001);
  CHECK(mac_of(mac_key(MacAddr{0x0123456789ab})) == MacAddr{0x0123456789ab});
}

TEST_CASE("fastdp: maps: a link is the kernel's from carry() to release(), and nothing is lost") {
  Scene s(3);
  CHECK(s.kernel.own == 1);
  CHECK(s.kernel.near ==
        std::map<std::uint64_t, std::uint64_t>{{address(2).value, 1}, {address(3).value, 1}});
  CHECK(s.kernel.want[2] == 2ULL << 56);
  CHECK(s.kernel.next_hop(2) == 2);
  CHECK(s.kernel.hops_of(1).empty());
  CHECK(weft_tree_user(s.kernel.tree[1]) == 1);
  CHECK(s.settle().empty());

  s.maps.carry(peer(2), 1376);
  s.settle();
  CHECK(s.kernel.link[2] == weft_link(address(2).value, 1376));
  CHECK(s.kernel.hops_of(1) == Ids{2});
  CHECK(weft_tree_user(s.kernel.tree[1]) == 1);
  CHECK(s.maps.flooded() == std::vector{peer(2)});
  s.maps.carry(peer(3), 1410);
  s.settle();
  CHECK(weft_tree_user(s.kernel.tree[1]) == 0);

  s.maps.release(peer(2));
  s.check_hops = false;  // whoever releases does so since nothing arrives there
  s.settle();
  CHECK(s.kernel.link[2] == 0);
  CHECK(s.kernel.hops_of(1) == Ids{3});
  s.maps.on_gone(s.now, peer(2), false);
  s.settle();
  CHECK(s.kernel.near[address(2).value] == 0);
  CHECK(s.kernel.want[2] == 0);
}

TEST_CASE("fastdp: maps: the kernel goes on with a neighbour while its weaver restarts") {
  Scene s(3);
  for (const std::uint64_t n : {2U, 3U})
    s.maps.carry(peer(n), 1410);
  s.settle();
  const auto lose = [&](std::map<PeerName, PeerName> unicast) {
    s.maps.on_gone(s.now, peer(2), true);
    s.maps.set_ids({{peer(1), id(1)}, {peer(3), id(3)}});
    s.maps.set_routes(std::move(unicast), {{peer(1), {peer(3)}}, {peer(3), {}}});
    s.settle();
  };
  lose({{peer(3), peer(3)}});
  CHECK(s.kernel.link[2] != 0);
  CHECK(s.kernel.next_hop(2) == 2);
  CHECK(s.kernel.hops_of(1) == Ids{3, 2});
  SUBCASE("it comes back") {
    s.now += 5s;
    s.maps.watch(s.now, peer(2), address(2), 99);
    s.settle();
    CHECK(s.kernel.link[2] != 0);
    CHECK(s.kernel.want[2] == 99ULL << 56);
    s.maps.carry(peer(2), 1410);
    s.now += 2min;
    s.settle();
    CHECK(s.kernel.link[2] != 0);
  }
  SUBCASE("it comes back, and the path does not") {
    s.maps.watch(s.now, peer(2), address(2), 99);
    s.now += Maps::kReturnMax;
    s.settle();
    CHECK(s.kernel.link[2] == 0);
  }
  SUBCASE("it comes back, and a second connection replaces the first") {
    s.maps.watch(s.now, peer(2), address(2), 99);
    s.maps.on_gone(s.now, peer(2), false);
    s.settle();
    CHECK(s.kernel.link[2] != 0);
    CHECK(s.kernel.next_hop(2) == 2);
    s.maps.watch(s.now + 1s, peer(2), address(2), 100);
    s.now += Maps::kReturnMax;
    s.settle();
    CHECK(s.kernel.link[2] == 0);
  }
  SUBCASE("it does not come back") {
    s.now += Maps::kRestartMax;
    CHECK(s.maps.next_deadline() == s.now);
    s.settle();
    CHECK(s.kernel.link[2] == 0);
    CHECK(s.kernel.route[2] == 0);
    CHECK_FALSE(s.maps.next_deadline().has_value());
  }
  SUBCASE("it can be reached by another way") {
    s.maps.set_ids({{peer(1), id(1)}, {peer(2), id(2)}, {peer(3), id(3)}});
    s.maps.set_routes({{peer(2), peer(3)}, {peer(3), peer(3)}}, {{peer(1), {peer(3)}}});
    s.settle();
    CHECK(s.kernel.next_hop(2) == 2);
    s.now += Maps::kDetourSettled;
    s.settle();
    CHECK(s.kernel.next_hop(2) == 3);
  }
}

TEST_CASE("fastdp: maps: user space does not repeat the floods of an adopted tree") {
  Scene before(4);
  for (const std::uint64_t n : {2U, 3U})
    before.maps.carry(peer(n), 1410);
  before.settle();
  REQUIRE(weft_tree_user(before.kernel.tree[1]) != 0);
  Maps maps({.us = peer(1)});
  maps.adopt(before.now, before.kernel.held());
  maps.set_ids({{peer(1), id(1)}, {peer(2), id(2)}, {peer(3), id(3)}, {peer(4), id(4)}});
  std::vector<Store> stores;
  maps.settle(before.now, stores);
  CHECK(maps.flooded() == std::vector{peer(2), peer(3)});
  maps.release(peer(3));
  maps.settle(before.now, stores);
  CHECK(maps.flooded() == std::vector{peer(2)});
}

TEST_CASE("fastdp: maps: what an earlier run left stays until all are back") {
  Scene before(3);
  for (const std::uint64_t n : {2U, 3U})
    before.maps.carry(peer(n), 1410);
  // Peer 5 was behind 3.
  before.maps.set_ids({{peer(1), id(1)}, {peer(2), id(2)}, {peer(3), id(3)}, {peer(5), id(5)}});
  before.maps.set_routes({{peer(2), peer(2)}, {peer(3), peer(3)}, {peer(5), peer(3)}},
                         {{peer(1), {peer(2), peer(3)}}});
  before.settle();
  const Kernel& old = before.kernel;
  Maps maps({.us = peer(1)});
  maps.adopt(before.now, old.held());
  Kernel kernel = old;
  const auto settle = [&](TimePoint now) {
    std::vector<Store> stores;
    maps.settle(now, stores);
    for (const Store& s : stores)
      kernel.apply(s);
  };
  maps.set_ids({{peer(1), id(1)}, {peer(2), id(2)}});
  settle(before.now);
  CHECK(kernel.link == old.link);
  maps.watch(before.now, peer(2), address(2), 5);
  maps.set_routes({{peer(2), peer(2)}}, {{peer(1), {peer(2)}}});
  settle(before.now);
  CHECK(kernel.route == old.route);
  CHECK(kernel.hops_of(1) == Ids{2, 3});
  CHECK(kernel.want[2] == 5ULL << 56);
  SUBCASE("a link that is sealed now is taken from the kernel at once") {
    maps.release(peer(2));
    settle(before.now);
    CHECK(kernel.link[2] == 0);
    CHECK(kernel.link[3] == old.link[3]);
  }
  SUBCASE("the neighbour is back, and its path is not") {
    maps.watch(before.now + 5s, peer(2), address(2), 6);  // a new connection gains no time
    settle(before.now + 5s);
    CHECK(maps.next_deadline() == before.now + Maps::kReturnMax);
    settle(before.now + Maps::kReturnMax);
    CHECK(kernel.link[2] == 0);
    CHECK(weft_tree_user(kernel.tree[1]) == 1);
    CHECK(kernel.link[3] == old.link[3]);
    CHECK(kernel.hops_of(1) == Ids{3});
    CHECK(kernel.forgotten.empty());  // user space would not tell the addresses again
  }
  SUBCASE("after a minute the rest goes") {
    maps.carry(peer(2), 1410);
    settle(before.now);
    CHECK(kernel.link[3] == old.link[3]);
    settle(before.now + Maps::kRestartMax);
    CHECK(kernel.link[2] != 0);
    CHECK(kernel.link[3] == 0);
    CHECK(kernel.hops_of(1) == Ids{2});
  }
  SUBCASE("a new neighbour is served at once, and the one that is awaited goes on") {
    maps.carry(peer(2), 1410);
    maps.watch(before.now, peer(4), address(4), 6);
    maps.set_ids({{peer(1), id(1)}, {peer(2), id(2)}, {peer(4), id(4)}});
    maps.set_routes({{peer(2), peer(2)}, {peer(4), peer(4)}}, {{peer(1), {peer(2), peer(4)}}});
    settle(before.now);
    CHECK(kernel.link[4] == 0);
    maps.carry(peer(4), 1410);
    settle(before.now);
    CHECK(kernel.link[4] == weft_link(address(4).value, 1410));
    CHECK(kernel.next_hop(4) == 4);
    CHECK(kernel.link[3] == old.link[3]);
    CHECK(kernel.next_hop(3) == 3);
    CHECK(kernel.near[address(3).value] == 1);
    CHECK(kernel.hops_of(1) == Ids{2, 4, 3});
    CHECK(maps.next_deadline() == before.now + Maps::kRestartMax);
    settle(before.now + Maps::kRestartMax);
    CHECK(kernel.link[3] == 0);
    CHECK(kernel.near[address(3).value] == 0);
    CHECK(kernel.hops_of(1) == Ids{2, 4});
    CHECK_FALSE(maps.next_deadline().has_value());
  }
  SUBCASE("other routes count when the first has been back for a while") {
    maps.carry(peer(2), 1410);
    maps.set_ids({{peer(1), id(1)}, {peer(2), id(2)}, {peer(5), id(5)}});
    maps.set_routes({{peer(2), peer(2)}, {peer(5), peer(2)}}, {{peer(1), {peer(2)}}});
    settle(before.now);
    CHECK(kernel.next_hop(5) == 3);
    CHECK(maps.next_deadline() == before.now + Maps::kReturnMax);
    settle(before.now + Maps::kReturnMax);
    CHECK(kernel.next_hop(5) == 2);
    CHECK(kernel.link[3] == old.link[3]);
    CHECK(kernel.hops_of(1) == Ids{2, 3});
  }
}

TEST_CASE("fastdp: maps: addresses behind a peer are forgotten with it, or with its link") {
  Scene s(3);
  s.maps.carry(peer(3), 1410);
  s.settle();
  s.maps.on_gone(s.now, peer(2), false);
  s.maps.on_gone(s.now, peer(3), true);
  s.maps.set_ids({{peer(1), id(1)}});
  s.maps.set_routes({}, {{peer(1), {}}});
  s.settle();
  CHECK(s.kernel.forgotten == Ids{2});
  SUBCASE("its weaver comes back") {
    s.maps.set_ids({{peer(1), id(1)}, {peer(3), id(3)}});
    s.maps.watch(s.now, peer(3), address(3), 9);
    s.maps.carry(peer(3), 1410);
    s.settle();
    CHECK(s.kernel.forgotten == Ids{2});
  }
  SUBCASE("it does not") {
    s.now += Maps::kRestartMax;
    s.settle();
    CHECK(s.kernel.forgotten == Ids{2, 3});
  }
}

TEST_CASE("fastdp: maps: an ID that another peer takes over leads to nobody else") {
  Scene s(3);
  s.maps.carry(peer(3), 1410);
  s.settle();
  s.check_hops = false;
  // Peer 2, to which user space has the link, has the ID now that 3 still claims.
  s.maps.set_ids({{peer(1), id(1)}, {peer(2), id(3)}});
  s.settle();
  CHECK(s.kernel.link[3] == 0);
  CHECK(s.kernel.next_hop(3) == 3);
  CHECK(s.kernel.want[3] == 2ULL << 56);
  CHECK(s.kernel.hops_of(1).empty());
  s.maps.set_ids({{peer(1), id(1)}, {peer(2), id(3)}, {peer(3), id(4)}});
  s.settle();
  CHECK(s.kernel.link[4] == weft_link(address(3).value, 1410));
  CHECK(s.kernel.forgotten.empty());  // user space would not tell the addresses again
}

TEST_CASE("fastdp: maps: with a password nobody but the next host is reached by the kernel") {
  for (const bool direct_only : {false, true}) {
    Scene s(3, {.us = peer(1), .direct_only = direct_only});
    s.maps.set_routes({{peer(2), peer(2)}, {peer(3), peer(2)}}, {{peer(1), {peer(2)}}});
    s.maps.carry(peer(2), 1410);
    s.settle();
    CHECK(s.kernel.next_hop(2) == 2);
    CHECK(s.kernel.next_hop(3) == (direct_only ? 1 : 2));
    CHECK(s.kernel.link[1] == 0);
  }
}

TEST_CASE("fastdp: maps: a new short ID of ours starts from links in user space") {
  Scene s(3);
  s.maps.carry(peer(2), 1410);
  s.settle();
  s.check_hops = false;
  s.maps.set_ids({{peer(1), id(77)}, {peer(2), id(2)}, {peer(3), id(3)}});
  const auto stores = s.settle();
  CHECK(stores.front() == Store{Table::link, 2, 0});
  CHECK(s.kernel.own == 77);
  CHECK(s.kernel.link[2] != 0);
}

// We are the hub, and peers 2 to `last` are the leaves; each one's frames go on to all others.
void make_star(Scene& s, std::uint64_t last) {
  Maps::Trees trees;
  std::map<PeerName, PeerName> unicast;
  for (std::uint64_t origin = 1; origin <= last; ++origin) {
    if (origin > 1) unicast[peer(origin)] = peer(origin);
    for (std::uint64_t hop = 2; hop <= last; ++hop) {
      if (hop != origin) trees[peer(origin)].push_back(peer(hop));
    }
  }
  for (std::uint64_t n = 2; n <= last; ++n)
    s.maps.carry(peer(n), 1410);
  s.maps.set_routes(unicast, trees);
  s.settle();
}

TEST_CASE("fastdp: maps: the hub of a large star leaves to user space what has no room") {
  Scene s(300);
  make_star(s, 300);
  CHECK(s.kernel.hops_of(1).size() == 299);
  CHECK(s.kernel.hops_of(2).size() == 298);
  CHECK(s.maps.floods(peer(2), peer(3)));
  CHECK(s.kernel.hops_of(300).empty());
  CHECK(weft_tree_user(s.kernel.tree[300]) == 1);
  CHECK_FALSE(s.maps.floods(peer(300), peer(3)));
  CHECK_FALSE(s.maps.next_deadline().has_value());
}

TEST_CASE("fastdp: maps: the hub sleeps until old lists of hops make room for new ones") {
  Scene s(90);
  make_star(s, 88);
  s.now += 1min;
  make_star(s, 89);
  const TimePoint changed = s.now;
  s.now += 100ms;
  make_star(s, 90);
  CHECK(s.kernel.hops_of(1).size() == 88);
  CHECK(s.maps.next_deadline() == changed + Maps::kHopsInUse);
  s.now = changed + Maps::kHopsInUse;
  s.settle();
  CHECK(s.kernel.hops_of(1).size() == 89);
  CHECK_FALSE(s.maps.next_deadline().has_value());
}

TEST_CASE("fastdp: maps: lists of hops in use are not written over, whatever changes") {
  Scene s(400);
  s.check_hops = false;
  SeededRng rng(1);
  std::map<std::uint64_t, std::pair<std::vector<std::uint64_t>, TimePoint>> read;
  for (int round = 0; round < 400; ++round) {
    s.now += std::chrono::milliseconds(rng.below(400));
    const std::uint64_t n = 2 + rng.below(399);
    if (rng.below(4) == 0) {
      s.maps.release(peer(n));
    } else {
      s.maps.carry(peer(n), 1410);
    }
    // A program that began with the old descriptor reads the old list to its end.
    const std::uint64_t old_tree = s.kernel.tree[1];
    const auto old_hops = s.kernel.hops_of(1);
    s.settle();
    const std::uint64_t new_tree = std::exchange(s.kernel.tree[1], old_tree);
    CHECK(s.kernel.hops_of(1) == old_hops);
    s.kernel.tree[1] = new_tree;
    CHECK(s.kernel.hops_of(1).size() <= WEFT_FLOOD_MAX);
  }
}

TEST_CASE("fastdp: maps: a route names the one neighbor whose floods go on") {
  Scene s(4);
  const std::map<PeerName, PeerName> unicast{
      {peer(2), peer(2)}, {peer(3), peer(3)}, {peer(4), peer(3)}};
  s.maps.set_routes(unicast, {});
  s.settle();
  CHECK(s.kernel.on_tree(2, 2));
  CHECK_FALSE(s.kernel.on_tree(2, 3));
  CHECK(s.kernel.on_tree(4, 3));
  s.maps.set_routes(unicast, {}, {{peer(4), peer(2)}});
  s.settle();
  CHECK(s.kernel.next_hop(4) == 3);
  CHECK(s.kernel.on_tree(4, 2));
  CHECK_FALSE(s.kernel.on_tree(4, 3));
  // An older version wrote this route, and it stays in force during a restart.
  s.kernel.route[4] = WEFT_ROUTE | 3;
  CHECK(s.kernel.on_tree(4, 3));
}

}  // namespace maps_test
