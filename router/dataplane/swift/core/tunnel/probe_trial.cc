// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/tunnel/probe_trial.h"

#include <utility>

namespace weft::swift {

void ProbeTrial::on_round(TimePoint now, int controls) {
  missing_[now] = controls;
  if (std::cmp_greater(missing_.size(), kInconclusiveMax)) missing_.erase(missing_.begin());
  last_round_ = now;
  if (!congested()) ++inconclusive_;
  // Rare coincidences must not add up during a long overload.
  if (congested()) losses_ = 0;
}

bool ProbeTrial::on_control(TimePoint sent) {
  const auto round = missing_.find(sent);
  if (round == missing_.end() || --round->second > 0) return false;
  missing_.erase(round);
  inconclusive_ = 0;
  ++losses_;
  return true;
}

}  // namespace weft::swift
