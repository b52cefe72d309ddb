// SPDX-License-Identifier: Apache-2.0
// Resting links and overload: what an idle link costs, how soon its failure is noticed, and which
// delays are not taken for a failure.
#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/router/dataplane/swift_world.h"

using namespace weft;
using namespace weft::test;

namespace {

constexpr std::size_t kLeaves = 8;
// The hub watches the four hosts whose names follow its own.
constexpr std::size_t kWatched = 1;
constexpr std::size_t kResting = kLeaves;

// Host 0 has a link to each of the others.
struct Star {
  Star() {
    dataplane::Routes hub;
    world.add_host(true);
    links.emplace_back();
    hub.unicast[world.host(0).name] = PeerName();
    for (std::size_t i = 1; i <= kLeaves; ++i) {
      world.add_host(true);
      links.push_back(world.connect(0, i));
      const PeerName leaf = world.host(i).name;
      const PeerName center = world.host(0).name;
      hub.unicast[leaf] = leaf;
      hub.broadcast_hops[leaf] = {};
      world.host(i).plane.on_routes({.unicast = {{center, center}, {leaf, PeerName()}},
                                     .broadcast_hops = {{center, {}}, {leaf, {center}}}});
      world.settle(i);
    }
    world.host(0).plane.on_routes(hub);
    world.settle(0);
    world.run_for(5s);
    // A broadcast teaches the hub an address, and wakes no link.
    world.capture(kResting, opaque_frame(kBroadcast, mac(kResting), "hello"));
    world.run_for(15s);
  }
  void cut(std::size_t leaf) {
    world.passes = [ip = world.host(leaf).address.ip](IpAddr from, IpAddr to) {
      return from != ip && to != ip;
    };
  }
  void send() { world.capture(0, opaque_frame(mac(kResting), mac(100), "data")); }
  // Datagrams from the hub in ten seconds. Each leaf has one link, which it watches.
  std::size_t datagrams_to(std::size_t leaf) {
    std::size_t count = 0;
    world.passes = [&, ip = world.host(leaf).address.ip](IpAddr, IpAddr to) {
      count += to == ip ? 1 : 0;
      return true;
    };
    world.run_for(10s);
    world.passes = [](IpAddr, IpAddr) {
      return true;
    };
    return count;
  }
  bool fails_within(std::size_t leaf, Duration time) {
    return world.run_until([&] { return world.host(0).failed.contains(links[leaf]); }, time);
  }

  SwiftWorld world;
  std::vector<gossip::LinkId> links;
};

std::size_t count_lines(const SwiftWorld::Host& host, std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count_if(
      host.log, [&](const std::string& line) { return line.starts_with(text); }));
}

}  // namespace

TEST_CASE("pace: idle: a link rests, traffic wakes it at once, and it rests again") {
  Star star;
  const std::size_t resting = star.datagrams_to(kResting);
  // Ten heartbeats instead of two. The echoes to the leaves differ by an MTU check at most.
  CHECK(star.datagrams_to(kWatched) >= resting + 7);

  star.send();
  star.world.run_for(2ms);
  CHECK(star.world.host(kResting).injected.size() == 1);
  // Port and MTU checks come on top.
  CHECK(star.datagrams_to(kResting) >= resting + 17);
  star.world.run_for(25s);
  CHECK(star.datagrams_to(kResting) <= resting + 1);
}

TEST_CASE("pace: failure: is noticed in 6 s with traffic or a watcher, and in 11 s at rest") {
  for (const Duration phase : {0ms, 100ms, 1300ms, 2600ms, 4900ms}) {
    CAPTURE(phase.count());
    Star resting;
    resting.world.run_for(phase);
    resting.cut(kResting);
    CHECK(resting.fails_within(kResting, 11s));

    Star watched;
    watched.world.run_for(phase);
    watched.cut(kWatched);
    CHECK(watched.fails_within(kWatched, 6100ms));

    Star woken;
    woken.world.run_for(phase);
    woken.cut(kResting);
    woken.send();
    CHECK(woken.fails_within(kResting, 6100ms));

    Star suspected;
    suspected.world.run_for(phase);
    suspected.cut(kResting);
    suspected.world.host(0).plane.on_suspected(suspected.world.now,
                                               suspected.world.host(kResting).name);
    CHECK(suspected.fails_within(kResting, 6100ms));
  }
}

TEST_CASE("pace: outage: resting links are no evidence that the network works") {
  Star star;
  star.world.run_for(100ms);
  star.cut(0);
  star.world.run_for(30s);
  CHECK(star.world.host(0).silent.size() == kLeaves);
  CHECK(star.world.host(0).failed.empty());
}

TEST_CASE("pace: overload: a pause of all hosts loses no path, and detection is soon fast again") {
  Star star;
  star.world.now += 20s;
  star.world.run_for(4s);
  for (std::size_t i = 0; i <= kLeaves; ++i)
    CHECK(count_lines(star.world.host(i), "path is lost") == 0);
  star.cut(kWatched);
  CHECK(star.fails_within(kWatched, 6100ms));
}

TEST_CASE("pace: overload: timeouts grow with the delay of timers, up to eightfold") {
  overlay::LocalHealth health;
  const TimePoint now(1h);
  health.on_timer(now - 200ms, now);
  CHECK(health.stretch(now) == 1);
  health.on_timer(now - 600ms, now);
  CHECK(health.stretch(now) == 3);
  health.on_timer(now - 1min, now);
  CHECK(health.stretch(now) == overlay::LocalHealth::kStretchMax);
  CHECK(health.stretch(now + 3500ms) == 1);
}

TEST_CASE("pace: sleeve: the 60 kB fragmentation test waits until sleeve is needed") {
  Star star;
  const auto tests = [&] {
    return std::ranges::count_if(star.world.recorded,
                                 [](const Bytes& datagram) { return datagram.size() > 59'000; });
  };
  // Each end of a link sends one datagram that its kernel refuses, to learn the path MTU.
  const auto before = tests();
  CHECK(before == 2 * kLeaves);
  star.cut(kWatched);
  star.world.run_for(5s);
  CHECK(tests() == before);
  star.send();
  star.world.run_for(1s);
  star.cut(kResting);
  star.world.run_for(5s);
  CHECK(tests() == before + 4);  // that datagram again, and the test
}

TEST_CASE("pace: sleeve: an idle link that stays on sleeve tests its path without any traffic") {
  Star star;
  star.world.recorded.clear();
  // Only sleeve's datagrams begin with their sender's name.
  star.world.keep = [&](ByteView datagram) {
    const PeerName sender = PeerName::from_u48(load_u64(datagram) >> 16U);
    return sender == star.world.host(0).name || sender == star.world.host(kWatched).name;
  };
  star.world.run_for(8s);
  CHECK(std::ranges::any_of(star.world.recorded,
                            [](const Bytes& datagram) { return datagram.size() > 59'000; }));
}
