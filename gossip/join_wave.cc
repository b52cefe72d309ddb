// SPDX-License-Identifier: Apache-2.0
#include "gossip/join_wave.h"

#include <algorithm>

namespace weft::gossip {

void JoinWave::update(TimePoint now, const Topology& topology) {
  if (topology.peers().size() > largest_) {
    largest_ = topology.peers().size();
    if (!joined_at_) joined_at_ = now;
    until_ = std::min<TimePoint>(now + kQuiet, *joined_at_ + kWaitMax);
  }
  if (!until_) return;
  const auto newcomers = std::ranges::count_if(topology.peers(), [](const auto& entry) {
    return entry.second.connections.size() <= kNewcomerConnectionsMax;
  });
  if (now >= *until_ || static_cast<std::size_t>(newcomers) < kNewcomersMin) until_.reset();
}

}  // namespace weft::gossip
