// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/tunnel/batch_check.h"

namespace weft::swift {

void BatchCheck::start(TimePoint now) {
  deadline_ = now + kPatience;
}

void BatchCheck::stop() {
  trial_.reset();
  deadline_.reset();
}

void BatchCheck::on_echo(TimePoint now) {
  if (!deadline_) return;
  usable_ = true;
  trial_.reset();
  deadline_ = now + kInterval;
}

void BatchCheck::on_control(TimePoint now, TimePoint sent) {
  if (!trial_ || !trial_->on_control(sent)) return;
  deadline_ = trial_->next_round();
  if (trial_->losses() < kLossesMax) return;
  usable_ = false;
  trial_.reset();
  deadline_ = now + kAgain;
}

ProbeRound BatchCheck::on_deadline(TimePoint now, int size) {
  if (!deadline_ || now < *deadline_) return {};
  if (!trial_) {
    if (usable_) trial_.emplace();
    deadline_ = now + (usable_ ? kPatience : kAgain);
    return {.sizes = {size}};
  }
  trial_->on_round(now, kDatagrams);
  deadline_ = trial_->next_round();
  return {.sizes = {size}, .control_size = size, .controls = kDatagrams};
}

void BatchCheck::hasten(TimePoint now, Duration by) {
  if (deadline_ && !trial_ && *deadline_ <= now + by) deadline_ = now;
}

}  // namespace weft::swift
