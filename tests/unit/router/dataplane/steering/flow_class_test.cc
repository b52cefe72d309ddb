// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/steering/flow_class.h"

#include <chrono>
#include <cstdint>

#include <doctest/doctest.h>

namespace weft::steering::flow_class_test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kFrameSize = 1424;

struct Host {
  void wait(std::chrono::nanoseconds time) { now += static_cast<std::uint64_t>(time.count()); }

  std::uint64_t now = 3'600'000'000'000;
  weft_service service{};
};

// It has a bucket of its own, and shares the host's service.
struct Flow {
  void send(const weft_frame& sent) {
    const bool was_heavy = heavy;
    heavy = weft_is_heavy(&bucket, &host.service, &sent, host.now) != 0;
    changes += heavy != was_heavy ? 1 : 0;
    host.wait(2us);
  }

  void bursts(int count, int frames, std::chrono::nanoseconds pause) {
    for (int burst = 0; burst < count; ++burst) {
      send(frame);
      const int before = changes;
      for (int i = 1; i < frames; ++i)
        send(frame);
      changes_within_bursts += changes - before;
      host.wait(pause);
    }
  }

  Host& host;
  weft_frame frame{.flow = 1, .size = kFrameSize, .acknowledgment = 0, .is_tcp = 0, .is_syn = 0};
  weft_bucket bucket{};
  bool heavy = false;
  int changes = 0;
  int changes_within_bursts = 0;
};

constexpr weft_frame kSyn{.flow = 1, .size = 74, .acknowledgment = 0, .is_tcp = 1, .is_syn = 1};

Flow connect(Host& host) {
  Flow flow{.host = host};
  flow.frame.is_tcp = 1;
  flow.send(kSyn);
  return flow;
}

void send_transfers(Host& host, int count, int frames, std::chrono::nanoseconds pause) {
  for (int i = 0; i < count; ++i)
    connect(host).bursts(1, frames, pause);
}

TEST_CASE("flow class: a flow below 10 Mbit/s stays light with bursts of 750 kB") {
  Host host;
  for (Flow flow : {Flow{.host = host}, connect(host)}) {
    for (int keyframe = 0; keyframe < 100; ++keyframe) {
      flow.bursts(1, 525, 40ms);
      flow.bursts(49, 24, 40ms);
    }
    CHECK(flow.changes == 0);
  }
}

TEST_CASE("flow class: a faster flow changes once, and between two bursts") {
  for (const int frames : {30, 100, 420, 525}) {
    for (const int mbit : {11, 15, 50, 200}) {
      const auto pause = std::chrono::microseconds(frames * int{kFrameSize} * 8 / mbit);
      if (pause <= 20ms) continue;
      Host host;
      Flow flow{.host = host};
      flow.bursts(1000, frames, pause);
      CHECK(flow.changes == 1);
      CHECK(flow.changes_within_bursts == 0);
    }
  }
}

TEST_CASE("flow class: a faster flow changes once even if its bursts are seconds apart") {
  Host host;
  Flow flow{.host = host};
  flow.bursts(20, 5000, 5s);
  CHECK(flow.changes == 1);
}

TEST_CASE("flow class: a stream becomes heavy after 1.5 MB, and light within 10 s of its end") {
  Host host;
  Flow flow{.host = host};
  flow.bursts(1, 1050, 0s);
  CHECK_FALSE(flow.heavy);
  flow.bursts(1, 10, 0s);
  CHECK(flow.heavy);
  flow.bursts(1, 100'000, 0s);
  flow.frame.size = 100;
  flow.bursts(2050, 1, 5ms);
  CHECK_FALSE(flow.heavy);
  CHECK(flow.changes == 2);
}

TEST_CASE("flow class: an upload of 12 Mbit/s is heavy after 0.7 s, but UDP at that rate is not") {
  Host host;
  Flow upload = connect(host);
  upload.bursts(140, 5, 4750us);
  CHECK(upload.heavy);
  upload.bursts(1000, 5, 4750us);
  CHECK(upload.changes == 1);

  Flow datagrams{.host = host};
  datagrams.bursts(140, 5, 4750us);
  CHECK(datagrams.changes == 0);
}

TEST_CASE("flow class: a transfer of 700 kB stays light if its sender stalls once") {
  for (const auto stall : {10ms, 60ms, 200ms}) {
    Host host;
    Flow flow = connect(host);
    flow.bursts(2, 245, stall);
    CHECK(flow.changes == 0);
  }
}

TEST_CASE("flow class: acknowledged bytes count, but not the jump to a first acknowledgment") {
  Host host;
  Flow flow = connect(host);
  flow.frame.size = 66;
  flow.frame.acknowledgment = 1'000'000;
  for (int i = 0; i < 30; ++i) {
    flow.bursts(1, 1, 0s);
    flow.frame.acknowledgment += 65'000;
    if (i == 20) CHECK_FALSE(flow.heavy);
  }
  CHECK(flow.heavy);
}

TEST_CASE("flow class: another flow shares a heavy flow's bucket, but does not inherit it") {
  Host host;
  Flow flow{.host = host};
  flow.bursts(1, 5000, 1ms);
  flow.frame.flow = 2;
  flow.bursts(1, 1, 30ms);
  CHECK(flow.heavy);
  flow.frame.flow = 3;
  flow.bursts(1, 420, 0s);
  CHECK_FALSE(flow.heavy);
  CHECK(flow.changes_within_bursts == 1);
}

TEST_CASE("flow class: in a fast series of transfers, each is heavy from its first frame") {
  Host host;
  send_transfers(host, 2, 700, 5ms);
  Flow flow = connect(host);
  CHECK(flow.heavy);
  host.wait(200ms);
  flow.bursts(1, 700, 2s);
  CHECK(flow.changes == 1);
  flow.bursts(1, 1, 1s);
  CHECK_FALSE(flow.heavy);
  CHECK_FALSE(connect(host).heavy);
}

TEST_CASE("flow class: connections start light beside a stream, slow transfers or small ones") {
  Host host;
  SUBCASE("a stream") {
    connect(host).bursts(1, 100'000, 0s);
  }
  SUBCASE("slow transfers") {
    send_transfers(host, 50, 700, 1s);
  }
  SUBCASE("small ones, after a series of large ones") {
    send_transfers(host, 50, 700, 5ms);
    send_transfers(host, 2000, 80, 1ms);
  }
  CHECK_FALSE(connect(host).heavy);
}

TEST_CASE("flow class: a new connection does not move a flow that is sending in its bucket") {
  Host host;
  send_transfers(host, 10, 700, 5ms);
  Flow flow{.host = host};
  flow.frame.flow = 2;
  flow.bursts(1, 100, 1ms);
  flow.send(kSyn);
  flow.bursts(1, 100, 0s);
  CHECK(flow.changes == 0);
}

}  // namespace
}  // namespace weft::steering::flow_class_test
