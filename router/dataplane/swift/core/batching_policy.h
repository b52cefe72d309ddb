// SPDX-License-Identifier: Apache-2.0
// Adaptive interrupt moderation for a packet thread. With a higher CPU weight than the containers,
// the thread preempts an application for every frame, so each frame pays for its own wakeups.
// While frames come quickly and in groups, the thread should wait for its turn instead.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time_point.h"

namespace weft::swift {

class BatchingPolicy {
 public:
  // The decision is made once in this time. A batching thread must call end_turn() as often, even
  // without frames, or the first frame after a pause would wait.
  static constexpr std::chrono::milliseconds kWindow{20};
  // At a lower rate, wakeups cost too little to be worth any delay.
  static constexpr std::int64_t kFramesPerWindowMin = 100;
  // Bulk transfers have most of their bytes in GSO packets above this size, which are batches
  // already. Batching them gains nothing, and delays the other flows.
  static constexpr std::size_t kBulkSize = 40'000;
  // One request at a time can be fast too, but forms no groups.
  static constexpr std::int64_t kFramesPerTurnMin = 2;
  // Only batching shows whether groups form. If none did, it is tried again after this time.
  static constexpr std::chrono::milliseconds kRetry{200};

  // A frame was read from the TAP device, or written to it.
  void on_frame(std::size_t size) {
    ++frames_;
    (size > kBulkSize ? bulk_bytes_ : other_bytes_) += size;
  }
  // Ends one iteration of the thread's loop.
  void end_turn(TimePoint now);
  bool batching() const { return batching_; }

 private:
  TimePoint window_start_;
  TimePoint retry_at_;
  std::int64_t frames_ = 0;
  std::int64_t turns_ = 0;
  std::uint64_t bulk_bytes_ = 0;
  std::uint64_t other_bytes_ = 0;
  bool batching_ = false;
};

}  // namespace weft::swift
