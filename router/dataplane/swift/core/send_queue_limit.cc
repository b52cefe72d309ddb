// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/send_queue_limit.h"

#include <algorithm>

namespace weft::swift {

bool SendQueueLimit::admit(TimePoint now, std::int64_t queued, std::int64_t size) {
  // Network cards report sent packets in batches, so a shorter time shows no rate.
  constexpr std::chrono::milliseconds kMeasurementMin{5};
  constexpr std::chrono::seconds kMeasurementMax{1};
  // A queue that runs empty does not show how fast it could drain.
  if (queued < kBytesMin / 2) {
    since_ = now;
    entered_ = queued;
  }
  entered_ = std::max(entered_, queued);
  const std::int64_t drained = entered_ - queued;
  const auto elapsed = now - since_;
  const double delays = std::chrono::duration<double>(elapsed) / kDelay;
  const bool full = elapsed >= kMeasurementMin &&
                    static_cast<double>(queued - kBytesMin) * delays > static_cast<double>(drained);
  if (elapsed > kMeasurementMax) {
    since_ += elapsed / 2;
    entered_ -= drained / 2;
  }
  if (!full) entered_ += size;
  return !full;
}

}  // namespace weft::swift
