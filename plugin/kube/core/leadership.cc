// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/leadership.h"

namespace weft::kube {

void Leadership::on_look(TimePoint now, const Others& others) {
  others_ = others;
  if (others.serving) serving_seen_ = now;
  if (others.standby) standby_seen_ = now;
  if (being_replaced_) replacement_seen_ = now;
  if (others.serving || others.heir) {
    nobody_since_.reset();
  } else if (!nobody_since_) {
    nobody_since_ = now;
  }
}

void Leadership::forget(TimePoint now) {
  others_ = {};
  serving_seen_.reset();
  nobody_since_.reset();
  not_before_ = now + kRenewal;
}

void Leadership::on_end_asked(TimePoint now) {
  if (!end_asked_) end_asked_ = now;
}

bool Leadership::needs_preflight() const {
  return role_ == Role::standby || others_.serving || others_.standby || others_.heir;
}

bool Leadership::may_serve(TimePoint now) const {
  if (others_.serving || (not_before_ && now < *not_before_)) return false;
  // A process that was asked to end starts nothing more, unless others relied on it.
  if (role_ == Role::primary) return !end_asked_;
  if (successor()) return false;
  if (serving_seen_) return true;
  return !end_asked_ && ours_before_ && nobody_since_ && now - *nobody_since_ >= kAbsence;
}

bool Leadership::may_leave() const {
  if (!end_asked_) return false;
  return role_ == Role::primary || successor() || !others_.leaving;
}

bool Leadership::must_hand_over() const {
  return role_ == Role::standby && others_.heir;
}

bool Leadership::successor() const {
  return others_.heir || others_.standby;
}

bool Leadership::hopes(TimePoint now) const {
  if (role_ == Role::standby) return true;
  return standby_seen_ && now - *standby_seen_ < kRemembered;
}

bool Leadership::may_end(TimePoint now) const {
  if (!end_asked_) return false;
  if (shutting_down_) return true;
  const Duration waited = now - *end_asked_;
  if (successor()) return waited >= kSettle;
  if (replacement_seen_) return now - *replacement_seen_ >= kPatience;
  return waited >= kPatience || !hopes(now);
}

bool Leadership::fresh(TimePoint now) const {
  return serving_seen_ && now - *serving_seen_ < kFresh;
}

}  // namespace weft::kube
