// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/core/one_way.h"

#include <doctest/doctest.h>

namespace one_way_test {

using namespace weft;
using namespace weft::fastdp;
using namespace std::chrono_literals;

namespace {

// A path to a Weave peer, looked at once a second.
struct Path {
  // What happens in each second that goes by.
  struct Second {
    bool sent = false;
    bool received = false;
    bool other_overlay = false;
  };

  // Returns the first second, from 1, after which the path counts as failed (or no longer); 0:
  // none.
  int until(bool failed, Second what, int seconds) {
    for (int i = 1; i <= seconds; ++i) {
      step(what);
      if (detector.failed() == failed) return i;
    }
    return 0;
  }
  void run(Second what, int seconds) {
    for (int i = 0; i < seconds; ++i)
      step(what);
  }
  void step(Second what) {
    now += 1s;
    ++clock;
    if (what.sent) traffic.sent = clock;
    if (what.received) traffic.received = clock;
    if (what.other_overlay) detector.on_other_overlay();
    REQUIRE(detector.next_check() <= now);
    detector.on_traffic(now, traffic);
  }

  TimePoint now{1h};
  std::uint32_t clock = 100;
  Traffic traffic;
  OneWayDetector detector{now};
};

constexpr Path::Second kBothWays{.sent = true, .received = true};
constexpr Path::Second kUnanswered{.sent = true};
constexpr Path::Second kOnlyReceived{.received = true};
constexpr Path::Second kNothing{};

}  // namespace

TEST_CASE("fastdp: one way: what always worked is trusted") {
  Path path;
  CHECK(path.until(true, kBothWays, 600) == 0);
  CHECK(path.until(true, kOnlyReceived, 600) == 0);
  CHECK(path.until(true, kNothing, 600) == 0);
}

TEST_CASE(
    "fastdp: one way: frames that stay unanswered, and come again by another way, are a "
    "failure") {
  Path path;
  path.run(kBothWays, 10);
  CHECK(path.until(true, kUnanswered, 60) == 3);
  // Now that ours go another way, its frames come again, by the kernel.
  CHECK(path.until(false, kOnlyReceived, 60) == 11);
  // Tried again, less often each time.
  for (const int avoided : {20, 40, 60, 60}) {
    CHECK(path.until(true, kUnanswered, 60) == 3);
    CHECK(path.until(false, kOnlyReceived, 100) == avoided + 1);
  }
  // Having worked for a minute, it is trusted as at first.
  path.run(kBothWays, 61);
  CHECK(path.until(true, kUnanswered, 60) == 3);
  CHECK(path.until(false, kOnlyReceived, 60) == 11);
}

TEST_CASE("fastdp: one way: who was heard before the first check can fall silent, too") {
  Path path;
  path.traffic = {90, 80};
  path.run(kNothing, 1);
  CHECK(path.until(true, kUnanswered, 60) == 3);
}

TEST_CASE("fastdp: one way: a stream without answers is no failure, nor suspected again") {
  Path path;
  CHECK(path.until(true, kUnanswered, 600) == 0);
  path.run(kBothWays, 1);
  CHECK(path.until(true, kUnanswered, 60) == 3);
  CHECK(path.until(false, kUnanswered, 60) == 5);
  CHECK(path.until(true, kUnanswered, 600) == 0);
  // Another stream gets answers: not suspected for a minute after the first.
  path.run(kBothWays, 1);
  CHECK(path.until(true, kUnanswered, 600) == 3);
}

TEST_CASE("fastdp: one way: the next retransmission of a slow TCP sender uses the other overlay") {
  for (int pause = 2; pause <= 5; ++pause) {
    Path path;
    path.run(kBothWays, 10);
    path.step(kUnanswered);
    path.run(kNothing, pause - 1);
    REQUIRE(path.until(true, kUnanswered, 1) == 1);
    CHECK(path.until(false, kNothing, 2 * pause + 1) == 0);
    CHECK(path.until(false, kOnlyReceived, 60) == 11);
  }
}

TEST_CASE("fastdp: one way: single frames without an answer are nothing, however old") {
  Path path;
  path.run(kBothWays, 1);
  for (int i = 0; i < 10; ++i) {
    path.run(kUnanswered, 1);
    path.run(kNothing, 30);
    CHECK_FALSE(path.detector.failed());
  }
}

TEST_CASE("fastdp: one way: a peer that uses another overlay has given the path up") {
  constexpr Path::Second kByOther{.sent = true, .other_overlay = true};
  Path path;
  // Normal while the path comes up, and beside frames that come by the kernel.
  CHECK(path.until(true, kByOther, 4) == 0);
  CHECK(path.until(true, {.received = true, .other_overlay = true}, 100) == 0);
  CHECK(path.until(true, kByOther, 100) == 1);
  CHECK(path.until(false, kByOther, 600) == 0);
  CHECK(path.until(false, kNothing, 600) == 0);
  CHECK(path.until(false, kOnlyReceived, 600) == 1);
}

TEST_CASE("fastdp: one way: a path that is avoided stays so once the peer gives it up") {
  Path path;
  path.run(kBothWays, 10);
  path.run(kUnanswered, 3);
  path.run(kOnlyReceived, 5);
  REQUIRE(path.detector.failed());
  path.run({.other_overlay = true}, 1);
  CHECK(path.until(false, kNothing, 600) == 0);
}

}  // namespace one_way_test
