// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/send_queue_limit.h"

#include <algorithm>

#include <doctest/doctest.h>

namespace weft::swift {
namespace {

// A queue in front of an uplink, in steps of 100 microseconds.
struct LimitedUplink {
  struct Mbits {
    std::int64_t offered = 0;
    std::int64_t drained = 0;
  };
  void run(int milliseconds, Mbits rates) {
    dropped = idle = 0;
    for (int step = 0; step < milliseconds * 10; ++step) {
      now += std::chrono::microseconds(100);
      const std::int64_t size = rates.offered * 100 / 8;
      (limit.admit(now, queued, size) ? queued : dropped) += size;
      queued = std::max<std::int64_t>(0, queued - rates.drained * 100 / 8);
      if (queued == 0) ++idle;
    }
  }

  SendQueueLimit limit;
  TimePoint now{std::chrono::hours(1)};
  std::int64_t queued = 0;
  std::int64_t dropped = 0;
  int idle = 0;
};

TEST_CASE("send queue limit: an overloaded uplink stays busy, with a short queue") {
  for (const std::int64_t rate : {1, 10, 100, 1000}) {
    LimitedUplink uplink;
    uplink.run(10'000, {.offered = 3 * rate, .drained = rate});
    CHECK(uplink.idle == 0);
    CHECK(uplink.queued <= SendQueueLimit::kBytesMin + rate * 125 * 60);
  }
}

TEST_CASE("send queue limit: a burst of 5 MB passes a gigabit uplink") {
  LimitedUplink uplink;
  uplink.run(10, {.offered = 4000, .drained = 1000});
  CHECK(uplink.dropped == 0);
}

TEST_CASE("send queue limit: it follows an uplink that slows down, stops and recovers") {
  LimitedUplink uplink;
  uplink.run(60'000, {.offered = 200, .drained = 100});
  uplink.run(5000, {.offered = 200, .drained = 10});
  CHECK(uplink.queued < 350'000);
  uplink.run(5000, {.offered = 200, .drained = 0});
  CHECK(uplink.queued < 350'000);
  uplink.run(100, {.offered = 50, .drained = 100});
  uplink.run(1000, {.offered = 50, .drained = 100});
  CHECK(uplink.dropped == 0);
}

}  // namespace
}  // namespace weft::swift
