// SPDX-License-Identifier: Apache-2.0
// Sleeve's MTU on a path that changes while the link lasts.
#include "tests/unit/router/dataplane/pair.h"

using namespace weft;
using namespace weft::test;

namespace {

constexpr int kOverhead = 86;

struct Talking : Pair {
  explicit Talking(Duration delay = 1ms) : Pair("secret") {
    world.faults.delay = delay;
    settle();
    greet();
  }
  void talk_for(Duration duration) {
    for (Duration passed{0}; passed < duration; passed += 500ms) {
      world.capture(0, sized_ipv4_frame(mac(2), mac(1), 100));
      world.run_for(500ms);
    }
    world.host(1).injected.clear();
  }
  int mtu() { return world.plane(0).link_status(link).mtu.value_or(0); }
};

}  // namespace

TEST_CASE("dataplane: path MTU: a black hole that begins later is found within ten seconds") {
  for (const Duration delay : {1ms, 40ms}) {
    for (int hole = 200; hole < 1500; hole += 59) {
      CAPTURE(hole);
      Talking pair(delay);
      pair.talk_for(1s);
      pair.world.faults.silent_mtu = hole;
      pair.talk_for(10s);
      CHECK(pair.mtu() == hole - kOverhead);
    }
  }
}

TEST_CASE("dataplane: path MTU: frames without DF stop relying on the kernel's fragments") {
  Talking pair;
  pair.world.faults.silent_mtu = 1300;
  pair.world.faults.drop_fragments = true;
  pair.talk_for(10s);
  pair.world.capture(0, sized_ipv4_frame(mac(2), mac(1), 3000, {.df = false}));
  pair.world.run_for(5ms);
  CHECK(pair.world.host(1).injected.size() == 3);
}

TEST_CASE("dataplane: path MTU: it rises again within five minutes of a repair") {
  for (int Faults::*limit : {&Faults::silent_mtu, &Faults::path_mtu}) {
    Talking pair;
    pair.world.faults.*limit = 1300;
    pair.talk_for(6min);
    CHECK(pair.mtu() == 1300 - kOverhead);
    pair.world.faults.*limit = 1500;
    pair.talk_for(5min);
    CHECK(pair.mtu() == 1500 - kOverhead);
  }
}

TEST_CASE("dataplane: path MTU: an outage, loss or a long round trip does not lower it") {
  for (const Duration delay : {1ms, 400ms}) {
    Talking pair(delay);
    pair.world.blocked = {{0, 1}};
    pair.talk_for(40s);
    CHECK(pair.mtu() == 1500 - kOverhead);
    pair.world.blocked.clear();
    pair.world.faults.loss = 0.1;
    pair.world.faults.jitter = 30ms;
    for (int i = 0; i < 600; ++i) {
      pair.talk_for(1s);
      REQUIRE(pair.mtu() == 1500 - kOverhead);
    }
  }
}

TEST_CASE("dataplane: path MTU: a busy link sends one test every four seconds, an idle one none") {
  Talking pair;
  pair.world.run_for(10s);
  const int before = pair.world.host(1).controls_sent;
  const std::size_t lines = pair.world.host(0).log.size();
  pair.world.run_for(1min);
  CHECK(pair.world.host(1).controls_sent == before);
  pair.talk_for(1min);
  CHECK(pair.world.host(1).controls_sent == before + 15);
  CHECK(pair.world.host(0).log.size() == lines);
}

TEST_CASE("dataplane: path MTU: frames that can be neither fragmented nor answered go in pieces") {
  for (const int hole : {300, 1300}) {
    Talking pair;
    pair.world.faults.silent_mtu = hole;
    pair.world.faults.drop_fragments = true;
    pair.talk_for(10s);
    std::vector frames{ipv6_frame(kBroadcast, mac(1), 1424),
                       sized_ipv4_frame(kBroadcast, mac(1), 1424)};
    for (const int size : {pair.mtu(), pair.mtu() + 1, 2 * pair.mtu() - 14, 9000}) {
      const Bytes payload = sized_ipv4_frame(mac(2), mac(1), static_cast<std::size_t>(size));
      frames.push_back(ethernet(mac(2), mac(1), 0x88b6, payload));
    }
    for (const Bytes& frame : frames) {
      pair.world.capture(0, frame);
      pair.world.run_for(5ms);
    }
    CHECK(pair.world.host(1).injected == frames);
  }
}
