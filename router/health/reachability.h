// SPDX-License-Identifier: Apache-2.0
// Whether container traffic reaches a host, by which path, and if not, why. The status, the list of
// hosts, the map and the routes all read this one answer.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "base/peer_name.h"

namespace weft::health {

struct Reachability {
  enum class Path : std::uint8_t {
    self,
    connection,
    direct,  // through NAT, beside any relays
    relay,
    // Traffic does not arrive:
    keys_missing,  // it is dropped, because relays could read it
    silent,        // the first hop has stopped answering
    connecting,    // the first hop has not answered yet
    no_route,
  };
  Path path = Path::no_route;
  PeerName relay{};  // the first one of its route, also while that is unused
  // Its own connection is silent. Relays may not have noticed yet that the host is gone.
  bool doubtful = false;

  bool carries_traffic() const { return path <= Path::relay; }
  friend bool operator==(const Reachability&, const Reachability&) = default;
};

struct PathFacts {
  PeerName self;
  std::map<PeerName, PeerName> next_hops{};
  std::set<PeerName> silent_neighbors{};  // their connections have worked, and no longer answer
  std::set<PeerName> direct_paths{};
  std::set<PeerName> keys_missing{};
  // Their connections have not worked yet, which says nothing against a route through relays.
  std::set<PeerName> new_neighbors{};

  Reachability of(PeerName host) const;
};

}  // namespace weft::health
