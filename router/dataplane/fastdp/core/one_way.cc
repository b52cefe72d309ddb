// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/core/one_way.h"

#include <algorithm>
#include <utility>

namespace weft::fastdp {

void OneWayDetector::on_traffic(TimePoint now, const Traffic& traffic) {
  if (!last_) answers_ = traffic.received != 0;
  const Traffic before = std::exchange(last_, traffic).value_or(traffic);
  const bool received = traffic.received != before.received;
  const bool sent = traffic.sent != before.sent;
  const bool other_overlay = std::exchange(other_overlay_, false);
  switch (state_) {
    case State::trusted:
      while_trusted(now, received, sent, other_overlay);
      break;
    case State::listening:
      if (received || other_overlay) {
        avoid(now + next_avoidance_);
        next_avoidance_ = std::min<Duration>(2 * next_avoidance_, kAvoidMax);
      } else if (now >= *until_) {
        trust(now);
        answers_ = false;
        immune_until_ = now + kImmunity;
      }
      break;
    case State::avoided:
      while_avoided(now, received, other_overlay);
      break;
  }
  checked_at_ = now;
}

void OneWayDetector::while_trusted(TimePoint now, bool received, bool sent, bool other_overlay) {
  if (now - trusted_at_ >= kImmunity) next_avoidance_ = kAvoidMin;
  if (received) {
    answers_ = true;
    unanswered_since_.reset();
    return;
  }
  // It has given the path up, as Weave does after a minute without our heartbeats.
  if (other_overlay && now - established_at_ >= kSettling) return avoid(std::nullopt);
  if (sent) {
    if (!unanswered_since_) {
      unanswered_since_ = checked_at_;
      unanswered_ = 0;
    }
    ++unanswered_;
    sent_at_ = now;
  } else if (now - sent_at_ > kPause) {
    unanswered_since_.reset();
  }
  const bool silent =
      unanswered_since_ && unanswered_ > 1 && now - *unanswered_since_ >= kUnansweredMax;
  if (!silent || !answers_ || now < immune_until_) return;
  state_ = State::listening;
  // TCP doubles its pause, and silence proves nothing until it has sent again.
  const Duration pause_max = now - *unanswered_since_ - (unanswered_ - 2) * kCheck;
  until_ = now + std::max<Duration>(kListen, 2 * pause_max + kCheck);
}

void OneWayDetector::while_avoided(TimePoint now, bool received, bool other_overlay) {
  if (other_overlay && !received) until_.reset();
  if (until_ ? now >= *until_ : received) trust(now);
}

void OneWayDetector::avoid(std::optional<TimePoint> until) {
  state_ = State::avoided;
  until_ = until;
}

void OneWayDetector::trust(TimePoint now) {
  state_ = State::trusted;
  trusted_at_ = now;
  unanswered_since_.reset();
}

}  // namespace weft::fastdp
