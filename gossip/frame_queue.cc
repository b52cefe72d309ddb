// SPDX-License-Identifier: Apache-2.0
#include "gossip/frame_queue.h"

#include <algorithm>
#include <utility>

namespace weft::gossip {

bool FrameQueue::push(TimePoint now, Bytes message) {
  const bool late = bytes_ >= kBurstMin && now - waiting_.front().since > kDelayMax;
  if (late || bytes_ + message.size() > kBytesMax) return false;
  bytes_ += message.size();
  waiting_.push_back({.since = now, .message = std::move(message)});
  return true;
}

std::list<Bytes> FrameQueue::take(TimePoint now) {
  std::list<Bytes> burst;
  if (waiting_.empty()) return burst;
  burst_ = now - taken_at_ < kQuickly ? std::min(2 * burst_, kBurstMax) : kBurstMin;
  taken_at_ = now;
  std::size_t taken = 0;
  while (!waiting_.empty() && taken < burst_) {
    taken += waiting_.front().message.size();
    burst.push_back(std::move(waiting_.front().message));
    waiting_.pop_front();
  }
  bytes_ -= taken;
  return burst;
}

}  // namespace weft::gossip
