// SPDX-License-Identifier: Apache-2.0
// Links that work, but poorly: congestion, loss, lost batches and dead flows, under a virtual
// clock.
#include <algorithm>

#include <doctest/doctest.h>

#include "router/dataplane/sleeve/path_mtu.h"
#include "router/dataplane/swift/core/tunnel/path_quality.h"
#include "tests/unit/router/dataplane/swift_line.h"

using namespace weft;
using namespace weft::test;
using swift::HeavyLoss;

namespace {

// A policer that a steady sender overloads. Its bucket never holds more than one of that sender's
// packets, so larger ones never pass. A full queue that counts bytes behaves alike.
class Policer {
 public:
  explicit Policer(std::size_t packet) : packet_(packet) {}
  bool passes(TimePoint now, std::size_t size) {
    if (std::exchange(at_, now) != now) tokens_ = rng_.below(packet_);
    if (size > tokens_) return false;
    tokens_ -= size;
    return true;
  }

 private:
  SeededRng rng_{1};
  std::size_t packet_;
  std::size_t tokens_ = 0;
  TimePoint at_;
};

// Two hosts, of which the first has the poor uplink.
struct PoorLink : Line {
  PoorLink() : Line(std::vector<std::optional<Nat::Kind>>(2)) { greet(); }

  void set_uplink(const std::function<bool(std::size_t)>& passes) {
    world.carries = [this, passes](Endpoint from, Endpoint, std::size_t size) {
      return from.ip != world.host(0).address.ip || passes(size);
    };
  }
  void set_loss(double loss) {
    set_uplink([this, loss](std::size_t) { return rng.unit() >= loss; });
  }
  void reconnect() {
    world.disconnect(0, links[0]);
    links[0] = world.connect(0, 1);
  }
  // Keeps the link busy, and returns whether `holds` was true in every second.
  bool talk(
      Duration time, const std::function<bool()>& holds = [] { return true; }) {
    bool held = true;
    for (const TimePoint end = world.now + time; world.now < end;) {
      world.capture(0, opaque_frame(mac(2), mac(1), "data"));
      world.run_for(1s);
      world.recorded.clear();
      held = held && holds();
    }
    return held;
  }
  bool stays_whole(Duration time) {
    return talk(time, [this] {
      return status().overlay == "swift" && status().mtu == 1410 && !tunnel().no_batches;
    });
  }
  std::uint64_t paths_lost() {
    return world.host(0).plane.counters().swift_lost_unanswered +
           world.host(1).plane.counters().swift_lost_unanswered;
  }
  swift::TunnelStatus tunnel() { return status().swift.value_or(swift::TunnelStatus()); }

  SeededRng rng{2};
};

}  // namespace

TEST_CASE("poor links: an overloaded policer does not lower the MTU, and the loss is reported") {
  for (const std::size_t packet : {300U, 1422U}) {
    PoorLink link;
    Policer policer(packet);
    link.set_uplink([&](std::size_t size) { return policer.passes(link.world.now, size); });
    CHECK(link.stays_whole(10min));
    CHECK(link.paths_lost() == 0);
    CHECK(link.tunnel().heavy_loss != HeavyLoss::none);
    link.set_loss(0);
    link.world.run_for(30s);
    CHECK(link.tunnel().heavy_loss == HeavyLoss::none);
  }
}

TEST_CASE("poor links: a link that starts during an overload gets its full MTU") {
  PoorLink link;
  Policer policer(1422);
  link.set_uplink([&](std::size_t size) { return policer.passes(link.world.now, size); });
  for (int start = 0; start < 20; ++start) {
    link.reconnect();
    REQUIRE(link.world.run_until([&] { return link.status().overlay == "swift"; }, 20s));
    CHECK(link.stays_whole(10s));
  }
}

TEST_CASE("poor links: random loss of up to five packets in six changes neither overlay nor MTU") {
  for (const double loss : {0.1, 0.3, 0.6, 5.0 / 6}) {
    CAPTURE(loss);
    PoorLink link;
    link.set_loss(loss);
    CHECK(link.stays_whole(15min));
    CHECK(link.paths_lost() == 0);
    link.set_loss(1);
    CHECK(link.world.run_until([&] { return link.paths_lost() == 2; }, 10100ms));
  }
}

TEST_CASE("poor links: a short stall at the start of an overload does not end the path") {
  for (const auto stall : {500ms, 700ms, 900ms}) {
    for (auto before = 0ms; before < 500ms; before += 25ms) {
      CAPTURE(stall.count());
      CAPTURE(before.count());
      PoorLink link;
      link.talk(2s);
      link.world.run_for(1010ms - link.world.now.time_since_epoch() % 1s);  // past a heartbeat
      // The first few heartbeats of an overload are often all lost.
      link.set_loss(1);
      link.world.run_for(2s);
      link.set_loss(5.0 / 6);
      link.world.run_for(before);
      link.world.now += stall;
      link.talk(5s);
      CHECK(link.paths_lost() == 0);
    }
  }
}

TEST_CASE("poor links: links that share a full queue do not take each other's only free place") {
  SwiftWorld world;
  world.add_host(true);
  for (int leaf = 0; leaf < 6; ++leaf)
    world.connect(0, world.add_host(true));
  world.run_for(10s);
  SeededRng rng(1);
  TimePoint last;
  world.carries = [&](Endpoint from, Endpoint, std::size_t) {
    return from.ip != world.host(0).address.ip ||
           (std::exchange(last, world.now) != world.now && rng.below(4) == 0);
  };
  world.run_for(2min);
  for (std::size_t i = 0; i < world.size(); ++i)
    CHECK(world.host(i).plane.counters().swift_lost_unanswered == 0);
}

TEST_CASE("poor links: a queue that grows to several seconds does not end the path") {
  PoorLink link;
  for (const Duration queue : {1500ms, 5000ms}) {
    link.world.latency = [&link, queue](IpAddr from, IpAddr) {
      return from == link.world.host(0).address.ip ? queue : 1ms;
    };
    CHECK(link.stays_whole(30s));
  }
  CHECK(link.paths_lost() == 0);
}

TEST_CASE(
    "poor links: lasting loss of a twentieth is noticed, but not less, nor a short overload") {
  PoorLink link;
  const auto is_clean = [&] {
    return !link.tunnel().lasting_loss;
  };
  link.set_loss(0.01);
  CHECK(link.talk(30min, is_clean));
  link.set_loss(0);
  link.talk(4min);
  link.set_loss(0.5);
  link.talk(25s);
  link.set_loss(0);
  CHECK(link.talk(4min, is_clean));
  link.set_loss(0.05);
  CHECK_FALSE(link.talk(15min, is_clean));
  link.set_loss(0.1);
  link.talk(4min);
  CHECK(link.talk(10min, [&] { return !is_clean(); }));
  link.set_loss(0);
  link.world.run_for(100s);  // without traffic
  CHECK(is_clean());
}

TEST_CASE("poor links: lasting heavy loss is reported, but not light loss or dropouts") {
  PoorLink link;
  const auto is_healthy = [&] {
    return link.tunnel().heavy_loss == HeavyLoss::none;
  };
  link.set_loss(0.04);
  CHECK(link.talk(1h, is_healthy));
  for (const Duration dropout : {2s, 2s, 20s, 2s}) {
    link.set_loss(1);
    link.talk(dropout);
    link.set_loss(0);
    CHECK(link.talk(15s, is_healthy));
  }
  link.set_loss(0.4);
  link.talk(1min);
  CHECK(link.talk(5min, [&] { return link.tunnel().heavy_loss == HeavyLoss::all_sizes; }));
  link.set_loss(0);
  link.talk(30s);
  CHECK(link.talk(2min, is_healthy));
}

TEST_CASE("poor links: datagrams are sent singly while batches are lost") {
  PoorLink link;
  const auto arrives = [&] {
    link.world.host(1).injected.clear();
    // Its fragments make a batch.
    link.world.capture(0, opaque_frame(mac(2), mac(1), std::string(5000, 'x')));
    link.world.run_for(10ms);
    return !link.world.host(1).injected.empty();
  };
  link.talk(2s);
  link.world.loses_batches = true;
  CHECK_FALSE(arrives());
  link.talk(11s);
  CHECK(link.talk(3min, arrives));
  CHECK(link.status().mtu == 1410);
  link.world.loses_batches = false;
  link.talk(61s);
  CHECK(link.stays_whole(10s));
}

TEST_CASE("poor links: a new link uses another source port if its usual flow is dead") {
  for (const bool outward : {true, false}) {
    PoorLink link;
    link.world.carries = [&](Endpoint from, Endpoint to, std::size_t) {
      return (outward ? from : to) != link.world.host(0).address;
    };
    link.reconnect();
    link.talk(6s);
    CHECK(link.stays_whole(3min));
    CHECK(link.say(0, mac(2)) == Line::Hosts{1});
    CHECK(link.say(1, mac(1)) == Line::Hosts{0});
  }
}

TEST_CASE("poor links: an idle link sends less than 40 MB of UDP a day") {
  PoorLink link;
  std::size_t bytes = 0;
  link.world.carries = [&](Endpoint, Endpoint, std::size_t size) {
    bytes += size;
    return true;
  };
  link.world.run_for(1h);
  CHECK(24 * bytes < 40'000'000);
}

TEST_CASE("poor links: an overloaded policer does not lower the MTU of sleeve") {
  for (const std::size_t packet : {300U, 1422U}) {
    Policer policer(packet);
    sleeve::PathMtu search(30);
    TimePoint now(1h);
    search.on_path_mtu(now, 1500);
    const int full = search.mtu();
    for (; now < TimePoint(1h + 10min); now += 10ms) {
      search.on_use(now);
      search.on_deadline(now);
      std::vector<int> arrived;
      while (const auto size = search.take_test()) {
        if (policer.passes(now, static_cast<std::size_t>(*size + 1500 - full)))
          arrived.push_back(*size);
      }
      for (const int size : arrived)
        search.on_verified(now, size);
      REQUIRE(search.mtu() == full);
    }
  }
}

// TCP's longer timeout ends with this state, which closes a connection that is retransmitting.
TEST_CASE("poor links: a path that loses four heartbeats in five stays lossy until its repair") {
  swift::PathQuality quality;
  SeededRng rng(1);
  std::uint64_t number = 0;
  const auto sample = [&](double loss) {
    quality.on_sample_sent(++number);
    if (rng.unit() < loss) ++number;  // only its repetition is answered
    quality.on_echo(number, 1ms);
  };
  for (int second = 0; second < 3; ++second)
    sample(1);
  int seconds_not_lossy = 0;
  for (int second = 0; second < 3 * 3600; ++second) {
    sample(0.8);
    if (!quality.lossy()) ++seconds_not_lossy;
  }
  CHECK(seconds_not_lossy == 0);
  for (int second = 0; second < 8; ++second)
    sample(0);
  CHECK_FALSE(quality.lossy());
}

TEST_CASE("poor links: a path that fails soon after heavy loss has ended is given up in time") {
  for (auto overload = 20s; overload < 30s; ++overload) {
    CAPTURE(overload.count());
    PoorLink link;
    link.set_loss(0.8);
    link.talk(overload);
    link.set_loss(0);
    link.talk(6s);
    link.set_loss(1);
    CHECK(link.world.run_until([&] { return link.paths_lost() == 2; }, 3100ms));
  }
}
