// SPDX-License-Identifier: Apache-2.0
// Limits how long a socket's datagrams wait in the host's own queue. TCP does that for its sockets,
// but a container's limit ends at the TAP device. No fixed buffer size suits both a slow uplink and
// bursts on a fast one, so the limit follows the rate at which the queue drains.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/time_point.h"

namespace weft::swift {

class SendQueueLimit {
 public:
  // This much may always wait. It exceeds what the kernel holds for an unreachable neighbor.
  static constexpr std::int64_t kBytesMin = std::int64_t{256} << 10;
  // So may what drains in this time.
  static constexpr std::chrono::milliseconds kDelay{50};

  // Whether `size` more bytes may be sent while `queued` bytes wait.
  bool admit(TimePoint now, std::int64_t queued, std::int64_t size);

 private:
  TimePoint since_;
  std::int64_t entered_ = 0;  // bytes that were in the queue then, or came later
};

}  // namespace weft::swift
