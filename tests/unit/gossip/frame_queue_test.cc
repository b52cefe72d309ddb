// SPDX-License-Identifier: Apache-2.0
#include "gossip/frame_queue.h"

#include <doctest/doctest.h>

namespace frame_queue_test {

TEST_CASE("frame queue: refuses frames when the oldest has waited too long, or too many wait") {
  using weft::gossip::FrameQueue;
  const weft::TimePoint start{std::chrono::hours(1)};
  const weft::Bytes message(FrameQueue::kBurstMin);
  FrameQueue queue;
  CHECK(queue.push(start, message));
  CHECK(queue.push(start + FrameQueue::kDelayMax, message));
  CHECK_FALSE(queue.push(start + 2 * FrameQueue::kDelayMax, message));
  for (int i = 0; i < 100; ++i)
    (void)queue.push(start, message);
  CHECK(queue.bytes() == FrameQueue::kBytesMax);

  // Bursts grow while the stream drains quickly.
  CHECK(queue.take(start).size() == 1);
  CHECK(queue.take(start).size() == 2);
  CHECK(queue.take(start).size() == 4);
  CHECK(queue.take(start + FrameQueue::kQuickly).size() == 1);
}

}  // namespace frame_queue_test
