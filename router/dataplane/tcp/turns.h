// SPDX-License-Identifier: Apache-2.0
// Limits a host to one new TCP fallback at a time. A host without UDP then gets one link over TCP,
// and has routes to all other peers before it could ask for a second.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/time_point.h"

namespace weft::tcp {

class Turns {
 public:
  // Long enough for the topology update about a new link to spread.
  static constexpr std::chrono::seconds kPause{2};

  TimePoint next_request() const { return std::max(requested_until_, granted_until_); }
  // A peer without any route cannot become reachable by an earlier grant, so it need not wait. Else
  // a restarted hub would need minutes for a hundred such peers.
  bool may_grant(TimePoint now, bool peer_is_alone) const {
    return now >= requested_until_ && (peer_is_alone || now >= granted_until_);
  }

  void on_request(TimePoint now) { requested_until_ = now + kPause; }
  void on_declined() { requested_until_ = {}; }
  void on_grant(TimePoint now) { granted_until_ = now + kPause; }

 private:
  TimePoint requested_until_;
  TimePoint granted_until_;
};

}  // namespace weft::tcp
