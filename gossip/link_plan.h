// SPDX-License-Identifier: Apache-2.0
// The partial mesh that hosts form by default when there are too many for a full mesh. Rendezvous
// hashing gives each pair of hosts a score, and the pairs with the lowest scores connect, so both
// ends agree without exchanging a message. Pairs with lasting traffic connect too.
// docs/wire/gossip.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/topology.h"

namespace weft::gossip {

class LinkPlan {
 public:
  // Up to this many hosts form a full mesh.
  static constexpr std::size_t kFullMeshMax = 64;
  // Connections are closed only above this size, so that one host's coming and going changes
  // little.
  static constexpr std::size_t kCloseAbove = 72;
  // The average number of peers that a host dials, and that it stays connected to. The gap keeps
  // connections open while the mesh grows, and while hosts disagree on its size.
  static constexpr std::size_t kDialed = 28;
  static constexpr std::size_t kKept = 36;
  // Traffic must last this long to get a connection. One exchange and its ARP refresh do not.
  static constexpr std::chrono::seconds kBusyAfter{8};
  // A longer pause between reports interrupts that time. Traffic is reported every second.
  static constexpr std::chrono::seconds kPauseMax{12};
  // A connection stays open for this long after its last traffic.
  static constexpr std::chrono::minutes kKeptAfterUse{5};

  // The other peers in the order of their scores with us. Pointers last until `topology` changes.
  static std::vector<const PeerRecord*> ranked(const Topology& topology);
  // Whether the pair is one that gives each of `hosts` hosts `degree` connections on average.
  static bool selects(PeerName a, PeerName b, std::size_t degree, std::size_t hosts);
  // Whether the peer has working connections to three quarters of the peers that it should dial.
  // Those are a random sample, so no firewall or NAT separates it from much of the mesh.
  static bool is_well_connected(const Topology& topology, const PeerRecord& record);

  // Unicast frames were sent to the peer. Returns true if that has just made it busy.
  bool on_traffic(TimePoint now, PeerName peer);
  void forget(PeerName peer) { traffic_.erase(peer); }
  bool is_busy(TimePoint now, PeerName peer) const;
  bool was_used(TimePoint now, PeerName peer) const;

 private:
  struct Traffic {
    TimePoint since;
    TimePoint last;
  };
  std::map<PeerName, Traffic> traffic_;
};

}  // namespace weft::gossip
