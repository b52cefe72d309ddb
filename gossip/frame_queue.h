// SPDX-License-Identifier: Apache-2.0
// The frames that wait for a link's TCP stream. They wait here, unencrypted, and not in the stream:
// so gossip can overtake them, and they can still be dropped, which the stream's counter forbids.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>

#include "base/bytes.h"
#include "base/time_point.h"

namespace weft::gossip {

class FrameQueue {
 public:
  // The limit is a time, so a slow link has a short queue, and a fast one still absorbs bursts.
  static constexpr std::chrono::milliseconds kDelayMax{50};
  static constexpr std::size_t kBytesMax = std::size_t{1} << 20;
  // What the stream gets at once. Gossip waits behind it, so it grows only while the stream takes
  // each burst quickly.
  static constexpr std::size_t kBurstMin = std::size_t{16} << 10;
  static constexpr std::size_t kBurstMax = std::size_t{512} << 10;
  static constexpr std::chrono::milliseconds kQuickly{5};

  // Returns false if the message is dropped.
  bool push(TimePoint now, Bytes message);
  // Call when the stream has drained. Returns the next burst.
  std::list<Bytes> take(TimePoint now);
  std::size_t bytes() const { return bytes_; }

 private:
  struct Waiting {
    TimePoint since;
    Bytes message;
  };

  std::list<Waiting> waiting_;  // unlike a deque, it costs no memory on links that never use it
  std::size_t bytes_ = 0;
  std::size_t burst_ = kBurstMin;
  TimePoint taken_at_;
};

}  // namespace weft::gossip
