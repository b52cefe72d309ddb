// SPDX-License-Identifier: Apache-2.0
// Remembers which gateway each route uses, and decides for how long it is kept without hearing from
// it. A change of gateway breaks masqueraded connections, so a restart of weaver must not cause
// one.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include "base/time_point.h"
#include "router/routes/decision.h"

namespace weft::routes {

class Failover {
 public:
  // After our own start, the gateway of the earlier run has this long to be heard from.
  static constexpr std::chrono::seconds kStartHold{5};
  // A gateway that has closed its connections has this long to return. One that falls silent has
  // had that time already.
  static constexpr std::chrono::seconds kRestartHold{3};
  // While the reports on a new route arrive, the order of its gateways counts, not which came
  // first.
  static constexpr std::chrono::seconds kSettling{3};

  // The kernel has this route from an earlier run.
  void resume(TimePoint now, const IpNet& prefix, const IpAddr& next_hop);
  // Sets `next_hop`, `hold` and the gateways' `awaited` of a route that was added at `since`.
  void recall(TimePoint now, TimePoint since, Wanted& wanted) const;
  // Whether this gateway was there so recently that it may only be restarting.
  bool awaits(TimePoint now, PeerName gateway) const;
  // To be called after each look at the gateways, also if nothing has changed.
  void record(TimePoint now, const std::vector<Decision>& decisions);

 private:
  struct InUse {
    IpAddr next_hop;
    PeerName gateway;  // unknown: it was resumed
    TimePoint held_until;
  };
  std::map<IpNet, InUse> in_use_;
  std::map<PeerName, TimePoint> awaited_until_;
};

}  // namespace weft::routes
