// SPDX-License-Identifier: Apache-2.0
// Latency-based tie-breaking between equal-cost routes, for unicast frames. Every choice still
// leads one hop nearer to the destination, so no loop can form, however other hosts choose.
#pragma once

#include <map>

#include "base/time_point.h"
#include "gossip/routes.h"

namespace weft::gossip {

class RelayChoice {
 public:
  // Takes the shortest recent round trip to each neighbor for which one is known. Returns whether
  // any has changed enough to count.
  bool on_round_trips(std::map<PeerName, Duration> measured);

  struct Tables {
    std::map<PeerName, PeerName> unicast;
    std::map<PeerName, PeerName> broadcast_parents;  // where they differ from `unicast`
  };
  // The routes through the nearest relays. Floods keep the parents that all hosts agree on.
  Tables apply(const Routes& routes) const;

 private:
  std::map<PeerName, Duration> round_trips_;
};

}  // namespace weft::gossip
