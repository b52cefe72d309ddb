// SPDX-License-Identifier: Apache-2.0
// Local health awareness, as in Lifeguard (Dadgar et al., 2018): a host whose event loop runs late
// lengthens its timeouts, because the answers that it waits for are probably late too.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/time_point.h"

namespace weft::overlay {

class LocalHealth {
 public:
  static constexpr int kStretchMax = 8;
  // Each such delay of a timer adds one to the factor.
  static constexpr std::chrono::milliseconds kLateStep{250};
  // The factor falls by one in this time.
  static constexpr std::chrono::milliseconds kRecoveryStep{500};

  void on_timer(TimePoint due, TimePoint now) {
    const auto steps = std::min<Duration::rep>((now - due) / kLateStep, kStretchMax - 1);
    healthy_at_ = std::max(healthy_at_, now + steps * Duration(kRecoveryStep));
  }

  // The factor for the intervals between unanswered probes: 1 on a healthy host.
  int stretch(TimePoint now) const {
    if (now >= healthy_at_) return 1;
    return 2 + static_cast<int>((healthy_at_ - now - Duration(1)) / kRecoveryStep);
  }

 private:
  TimePoint healthy_at_;
};

}  // namespace weft::overlay
