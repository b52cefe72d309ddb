// SPDX-License-Identifier: Apache-2.0
// Decides from the kernel's counter of unmarked packets whether another program is overwriting
// packet marks. It has no I/O: MeshSession reads the counter.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time_point.h"

namespace weft::npc {

class LostMarks {
 public:
  // Long enough that occasional traffic does not make the status flap.
  static constexpr std::chrono::seconds kMemory{60};

  // `packets` starts again at zero whenever the rules are rewritten.
  void on_counted(TimePoint now, std::uint64_t packets) {
    const std::uint64_t more = packets >= counted_ ? packets - counted_ : packets;
    counted_ = packets;
    total_ += more;
    const bool recent = grew_at_ && now - *grew_at_ < kMemory;
    // One increase proves nothing: packets that were between two hooks while the rules were loaded
    // have no mark either.
    ongoing_ = recent && (ongoing_ || more != 0);
    if (more != 0) grew_at_ = now;
  }

  bool ongoing() const { return ongoing_; }
  std::uint64_t total() const { return total_; }

 private:
  std::uint64_t counted_ = 0, total_ = 0;
  std::optional<TimePoint> grew_at_;
  bool ongoing_ = false;
};

}  // namespace weft::npc
