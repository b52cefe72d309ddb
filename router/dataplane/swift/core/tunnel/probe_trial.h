// SPDX-License-Identifier: Apache-2.0
// Tells a probe that a path cannot carry from one that congestion drops. Repeating it cannot do
// that, because a full queue or a policer may drop every large packet and pass small ones. So each
// round sends the probe twice, with control probes in between: the same number of bytes, in a form
// that the path is known to carry. A round counts as a loss only if all of those arrive.
#pragma once

#include <map>
#include <vector>

#include "base/time_point.h"

namespace weft::swift {

// What to send now, in one stream: the probes, the controls, and after any controls the probes
// again. Sizes are those of IP packets.
struct ProbeRound {
  std::vector<int> sizes;
  int control_size = 0;
  int controls = 0;
};

class ProbeTrial {
 public:
  static constexpr std::chrono::milliseconds kRound{250};
  // After so many rounds in a row without a result, the trial stops adding to the congestion.
  static constexpr int kInconclusiveMax = 8;
  static constexpr std::chrono::seconds kSlowRound{4};

  void on_round(TimePoint now, int controls);
  // A control of the round at `sent` was echoed. Returns whether that adds a loss. An echo of the
  // probe itself ends the trial.
  bool on_control(TimePoint sent);

  int losses() const { return losses_; }
  bool congested() const { return inconclusive_ >= kInconclusiveMax; }
  TimePoint next_round() const {
    return last_round_ + (congested() ? Duration(kSlowRound) : kRound);
  }

 private:
  std::map<TimePoint, int> missing_;  // the controls of each recent round
  TimePoint last_round_;
  int inconclusive_ = 0;
  int losses_ = 0;
};

}  // namespace weft::swift
