// SPDX-License-Identifier: Apache-2.0
// The strict routes of the mesh in a flat form for look-ups per frame: the next hop towards each
// peer, and our parent and children in each origin's broadcast tree. Replaced whole when routes
// change.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/peer_name.h"

namespace weft::overlay {

class ForwardTable {
 public:
  // For an origin that `broadcast_parents` omits, the parent is the next hop towards it.
  void assign(const std::map<PeerName, PeerName>& unicast,
              const std::map<PeerName, std::vector<PeerName>>& broadcast_hops,
              const std::map<PeerName, PeerName>& broadcast_parents = {});

  // The neighbour towards `destination`; nothing for ourselves and for peers without a route.
  std::optional<PeerName> next_hop(PeerName destination) const;
  // The next hops of a frame that `origin` floods; empty for an unknown origin.
  std::span<const PeerName> flood_hops(PeerName origin) const;
  // The neighbor from which the floods of `origin` should come; `origin` itself without a route.
  PeerName flood_parent(PeerName origin) const;
  // The number of other peers that have a route.
  std::size_t reachable_count() const { return reachable_count_; }
  // Seven bits that summarize which peers are reachable, `us` included. One peer more or less
  // always changes them.
  std::uint8_t peer_digest(PeerName us) const;
  // True if either table names the peer.
  bool knows(PeerName peer) const;

 private:
  struct Unicast {
    PeerName destination;
    PeerName next_hop;
    PeerName flood_parent;
  };
  struct Broadcast {
    PeerName origin;
    std::size_t first = 0;  // in hops_
    std::size_t count = 0;
  };
  const Unicast* unicast(PeerName destination) const;
  const Broadcast* broadcast(PeerName origin) const;

  std::vector<Unicast> unicast_;      // by destination
  std::vector<Broadcast> broadcast_;  // by origin
  std::vector<PeerName> hops_;
  std::size_t reachable_count_ = 0;
  std::uint64_t digest_sum_ = 0;  // of the other peers
};

}  // namespace weft::overlay
