// SPDX-License-Identifier: Apache-2.0
// Checks that UDP GSO batches reach the other end. Some drivers accept a batch and then lose it,
// while single datagrams arrive.
#pragma once

#include <optional>

#include "router/dataplane/swift/core/tunnel/probe_trial.h"

namespace weft::swift {

class BatchCheck {
 public:
  static constexpr int kDatagrams = 2;  // in a probe
  static constexpr int kLossesMax = 5;
  static constexpr std::chrono::seconds kInterval{8};
  static constexpr std::chrono::seconds kPatience{1};  // for the first probe of a check
  // Until the next try after a failure. Single datagrams cost some speed, but no frame.
  static constexpr std::chrono::seconds kAgain{60};

  void start(TimePoint now);
  void stop();
  void on_echo(TimePoint now);
  void on_control(TimePoint now, TimePoint sent);
  // Each size of the result stands for a batch. `size` is that of a datagram with a full frame.
  ProbeRound on_deadline(TimePoint now, int size);
  // Begins a check now if it is due within `by`.
  void hasten(TimePoint now, Duration by);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  bool usable() const { return usable_; }
  bool between_checks() const { return !trial_; }

 private:
  bool usable_ = true;
  std::optional<ProbeTrial> trial_;  // while a check is unanswered
  std::optional<TimePoint> deadline_;
};

}  // namespace weft::swift
