// SPDX-License-Identifier: Apache-2.0
// Checks a link that has fallen back to sleeve or tcp. Sleeve's heartbeats and TCP's keepalives are
// slow to notice a dead path, so this probes, and decides when the link is given up.
// It counts probes, not time, so that a stall of this host is not blamed on the other.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/time_point.h"
#include "router/dataplane/forwarding/silent_link.h"

namespace weft::overlay {

class FallbackCheck {
 public:
  static constexpr std::chrono::seconds kInterval{1};
  static constexpr std::chrono::milliseconds kIntervalUnanswered{250};
  static constexpr int kProbesMax = 12;
  static constexpr int kAnswersToLast = 3;

  // The better overlay has just waited in vain, so the link is silent until sleeve is answered.
  static FallbackCheck after_loss(TimePoint now) { return {now, kProbesMax, 0}; }
  // Sleeve has just been answered, and a better overlay is not up yet.
  static FallbackCheck at_start(TimePoint now) { return {now + kInterval, 0, kAnswersToLast}; }

  // When the next probe is to be sent.
  TimePoint next_deadline() const { return next_; }
  // `stretch`: see LocalHealth.
  void on_probe(TimePoint now, LinkVerdict verdict, int stretch = 1) {
    next_ = now + stretch * kIntervalUnanswered;
    blamed_ = silent() && verdict != LinkVerdict::keep ? blamed_ + 1 : 0;
    if (!silent()) ++unanswered_;
  }
  void on_answer(TimePoint now) {
    if (unanswered_ != 0) {
      next_ = now + kInterval;
      answers_ = std::min(answers_ + 1, kAnswersToLast);
    }
    unanswered_ = 0;
    blamed_ = 0;
  }

  bool silent() const { return unanswered_ >= kProbesMax; }
  // The fallback works, and the better overlay has not returned with it, as it does after a stall.
  bool lasts() const { return answers_ == kAnswersToLast; }
  bool given_up() const { return blamed_ > kProbesMax; }

 private:
  FallbackCheck(TimePoint next, int unanswered, int answers)
      : next_(next), unanswered_(unanswered), answers_(answers) {}

  TimePoint next_;
  int unanswered_;
  int answers_;
  int blamed_ = 0;  // probes in a row that were sent while silent, with a verdict other than keep
};

}  // namespace weft::overlay
