// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/batching_policy.h"

namespace weft::swift {

void BatchingPolicy::end_turn(TimePoint now) {
  ++turns_;
  const Duration elapsed = now - window_start_;
  if (elapsed < kWindow) return;
  const bool busy = frames_ * Duration(kWindow) / kFramesPerWindowMin >= elapsed;
  if (batching_ && busy && frames_ < kFramesPerTurnMin * turns_) retry_at_ = now + kRetry;
  batching_ = busy && bulk_bytes_ < other_bytes_ && now >= retry_at_;
  window_start_ = now;
  frames_ = turns_ = 0;
  bulk_bytes_ = other_bytes_ = 0;
}

}  // namespace weft::swift
