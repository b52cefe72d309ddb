// SPDX-License-Identifier: Apache-2.0
// A hold-down timer for discovery while many hosts start together. The size of the mesh decides
// which pairs connect, so early connections would be closed again, and their topology updates would
// keep the seeds from admitting the remaining hosts. docs/wire/gossip.md.
#pragma once

#include <cstddef>
#include <optional>

#include "base/time_point.h"
#include "gossip/topology.h"

namespace weft::gossip {

class JoinWave {
 public:
  // A wave needs this many peers that have no more connections than a few seeds give them.
  static constexpr std::size_t kNewcomersMin = 16;
  static constexpr std::size_t kNewcomerConnectionsMax = 5;
  // It ends when the mesh has not grown for this long.
  static constexpr std::chrono::seconds kQuiet{3};
  // Counted from the first sight of another peer, so only hosts that have just joined wait.
  static constexpr std::chrono::seconds kWaitMax{30};

  void update(TimePoint now, const Topology& topology);
  // Set while discovered peers are not to be dialed; update() is due then.
  std::optional<TimePoint> until() const { return until_; }

 private:
  std::size_t largest_ = 1;
  std::optional<TimePoint> joined_at_, until_;
};

}  // namespace weft::gossip
