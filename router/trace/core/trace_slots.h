// SPDX-License-Identifier: Apache-2.0
// Limits the traces that other hosts can run on this one: their number, rate and lifetime.
#pragma once

#include <array>
#include <chrono>
#include <optional>
#include <vector>

#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/trace/core/trace_wire.h"

namespace weft::trace {

class TraceSlots {
 public:
  static constexpr std::size_t kCount = 2;
  static constexpr std::chrono::seconds kLifetime{10};
  static constexpr std::chrono::seconds kStartInterval{1};
  static constexpr int kRequestsPerSecond = 30;

  enum class Action : std::uint8_t { ignore, refuse, start, restart, report, stop };
  struct Order {
    Action action = Action::ignore;
    std::size_t slot = 0;
  };

  Order on_request(TimePoint now, PeerName asker, const TraceRequest& request);
  // Returns the slots whose traces must stop now.
  std::vector<std::size_t> on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const;

 private:
  struct Slot {
    PeerName asker;
    Probe probe;
    std::uint8_t attempt = 0;
    TimePoint ends;
  };

  std::array<std::optional<Slot>, kCount> slots_;
  TimePoint next_start_{}, window_ends_{};
  int requests_ = 0;
};

}  // namespace weft::trace
