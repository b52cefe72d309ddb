// SPDX-License-Identifier: Apache-2.0
// Dead UDP on a link: how soon it is reported, when the link is given up, and when it is not.
#include <doctest/doctest.h>

#include "base/rng.h"
#include "tests/unit/router/dataplane/swift_world.h"

using namespace weft;
using namespace weft::test;

namespace {

// Host 0 has links with hosts 1 and 2.
struct Fork {
  explicit Fork(bool second_has_swift = true) {
    for (const bool has_swift : {true, true, second_has_swift})
      world.add_host(has_swift);
    first = world.connect(0, 1);
    world.connect(0, 2);
    world.run_for(5s);
  }
  void block(std::size_t from, std::size_t to) {
    world.passes = [a = world.host(from).address.ip, b = world.host(to).address.ip](
                       IpAddr source, IpAddr destination) {
      return source != a || destination != b;
    };
  }
  void drop_all(bool dropped) {
    world.passes = [dropped](IpAddr, IpAddr) {
      return !dropped;
    };
  }
  SwiftWorld::Host& host() { return world.host(0); }

  SwiftWorld world;
  gossip::LinkId first;
};

}  // namespace

TEST_CASE("fallback: dead UDP: the link is reported after 3 s, and given up for a relay after 6") {
  Fork fork;
  fork.block(0, 1);
  CHECK(fork.world.run_until([&] { return fork.host().silent.contains(fork.first); }, 3100ms));
  CHECK(fork.host().plane.link_status(fork.first).waiting_for.starts_with("no answer over UDP"));
  fork.world.run_for(2900ms);
  CHECK(fork.host().failed.empty());
  fork.world.run_for(200ms);
  CHECK(fork.host().failed.size() == 1);
  CHECK(fork.host().failed[fork.first].find("UDP 6783") != std::string::npos);
}

TEST_CASE("fallback: dead UDP: a neighbor with sleeve alone counts once its heartbeat has come") {
  Fork fork(false);
  fork.block(0, 1);
  CHECK(fork.world.run_until([&] { return fork.host().failed.contains(fork.first); }, 17s));
}

TEST_CASE("fallback: outage: links are reported but kept while no neighbor answers") {
  Fork fork;
  fork.drop_all(true);
  fork.world.run_for(30s);
  CHECK(fork.host().silent.size() == 2);
  fork.drop_all(false);
  CHECK(fork.world.run_until([&] { return fork.host().silent.empty(); }, 300ms));
  fork.world.run_for(1min);
  CHECK(fork.host().failed.empty());
}

TEST_CASE("fallback: loss: no link is given up in ten minutes at 30 % loss") {
  Fork fork;
  SeededRng rng(7);
  fork.world.passes = [&rng](IpAddr, IpAddr) {
    return rng.below(100) >= 30;
  };
  fork.world.run_for(10min);
  CHECK(fork.host().failed.empty());
}

TEST_CASE("fallback: satellite: a round trip of 640 ms with 5 % loss is kept beside a fast link") {
  Fork fork;
  SeededRng rng(7);
  const IpAddr far = fork.world.host(1).address.ip;
  fork.world.latency = [far](IpAddr from, IpAddr to) {
    return from == far || to == far ? 320ms : 1ms;
  };
  fork.world.passes = [far, &rng](IpAddr from, IpAddr to) {
    return (from != far && to != far) || rng.below(100) >= 5;
  };
  CHECK_FALSE(fork.world.run_until([&] { return !fork.host().silent.empty(); }, 10min));
  CHECK(fork.host().failed.empty());
  CHECK(fork.world.host(1).failed.empty());
}

TEST_CASE("fallback: stall: time that passes without probes is not held against the peer") {
  auto check = overlay::FallbackCheck::after_loss(TimePoint(1h));
  check.on_probe(TimePoint(1h), overlay::LinkVerdict::close);
  check.on_probe(TimePoint(2h), overlay::LinkVerdict::close);
  CHECK_FALSE(check.given_up());
  check.on_answer(TimePoint(2h));
  CHECK_FALSE(check.silent());
}
