// SPDX-License-Identifier: Apache-2.0
// Names of containers in a mesh of whole peers: all hosts know the same ones, whatever happens.
#include <doctest/doctest.h>

#include "tests/sim/world.h"

using namespace weft;
using namespace weft::sim;
using namespace std::chrono_literals;

namespace {

std::size_t known(const World& world, HostId host) {
  return world.peer(host).names()->table().living_count();
}

Ipv4Addr address(std::uint32_t number) {
  return {0x0a200000 + number};
}

// Those that know exactly so many names, the same ones.
std::size_t agree_on(const World& world, std::size_t count) {
  std::size_t out = 0;
  for (HostId host = 0; host < world.size(); ++host) {
    if (!world.up(host) || known(world, host) != count) continue;
    if (world.peer(host).names()->table().hash() == world.peer(0).names()->table().hash()) ++out;
  }
  return out;
}

}  // namespace

TEST_CASE("names: mesh: a name is everywhere at once, and gone everywhere at once") {
  World world({.seed = 5, .hosts = 6, .plain_gossip = 2, .names = true});
  world.run_for(5s);
  for (HostId host = 0; host < 6; ++host)
    world.add_name(host, "web.weave.local.", address(static_cast<std::uint32_t>(host) + 1));
  world.run_for(500ms);
  CHECK(agree_on(world, 6) == 6);
  world.remove_names(3, {});
  world.run_for(500ms);
  CHECK(agree_on(world, 5) == 6);
  CHECK_MESSAGE(world.breach().empty(), world.breach());
}

TEST_CASE("names: partition: what either side has learnt meanwhile is everywhere afterwards") {
  World world({.seed = 6, .hosts = 5, .names = true});
  world.run_for(5s);
  world.add_name(0, "old.weave.local.", address(1));
  world.run_for(1s);
  for (HostId here = 0; here < 2; ++here) {
    for (HostId there = 2; there < 5; ++there)
      world.network().cut(here, there, true);
  }
  world.run_for(3s);
  world.add_name(1, "left.weave.local.", address(2));
  world.add_name(4, "right.weave.local.", address(3));
  world.remove_names(0, {});
  world.run_for(90s);  // until each side takes the other for gone
  CHECK(known(world, 0) == 1);
  CHECK(known(world, 4) == 1);
  world.network().heal();
  world.run_for(60s);
  CHECK(agree_on(world, 2) == 5);
}

TEST_CASE("names: crash: a host's names go with it and come back with it") {
  World world({.seed = 7, .hosts = 4, .names = true});
  world.run_for(5s);
  world.add_name(2, "a.weave.local.", address(1));
  world.add_name(2, "b.weave.local.", address(2));
  world.remove_names(2, {.container = {}, .address = {}, .name = "b.weave.local."});
  world.run_for(1s);
  world.crash(2);
  world.run_for(5s);
  CHECK(agree_on(world, 0) == 3);
  world.restart(2);
  world.run_for(10s);
  CHECK(agree_on(world, 1) == 4);
}

TEST_CASE("names: reboot: a name that is added while routes change is everywhere within 6 s") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    World world({.seed = seed, .hosts = 4, .names = true});
    world.run_for(5s);
    world.add_name(1, "old.weave.local.", address(1));
    world.crash(0, false);
    world.run_for(3s);
    // The others still list their connections with its previous run, and the tree uses them.
    world.network().cut(0, 2, true);
    world.network().cut(0, 3, true);
    world.restart(0);
    world.run_for(static_cast<int>(seed) * 40ms);
    world.add_name(0, "new.weave.local.", address(2));
    world.run_for(6s);
    CHECK(agree_on(world, 2) == 4);
  }
}

TEST_CASE("names: lease: a name ends with the address that was allocated for its container") {
  World world({.seed = 8, .hosts = 3, .names = true});
  world.run_for(5s);
  world.allocate(1);
  world.run_for(10s);
  REQUIRE(world.held() == 1);
  const auto& owned = world.peer(1).allocator()->owned();
  REQUIRE(owned.size() == 1);
  world.add_name(1, "web.weave.local.", owned.begin()->second.front().addr());
  world.run_for(1s);
  CHECK(agree_on(world, 1) == 3);
  world.free_one(1);
  world.run_for(1s);
  CHECK(agree_on(world, 0) == 3);
}
