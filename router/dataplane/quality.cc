// SPDX-License-Identifier: Apache-2.0
// What the rest of the daemon does with the loss and the round-trip time that swift measures.
#include <utility>

#include "router/dataplane/dataplane.h"

namespace weft::dataplane {

// The link's other protocols probe too rarely to tell loss from a failure, so they follow swift.
void Dataplane::settle_loss(Link& link, Output& out) const {
  const bool lossy = link.on_swift() && link.swift->quality().lossy();
  if (std::exchange(link.lossy, lossy) != lossy) out.lossy.emplace_back(link.id, lossy);
  if (!lossy) return;
  if (link.sleeve) link.sleeve->on_sign_of_life(now_);
  if (link.fastdp) link.fastdp->postpone_return();
}

std::map<PeerName, Duration> Dataplane::distances(
    const std::function<std::optional<Duration>(gossip::LinkId)>& by_tcp) const {
  std::map<PeerName, Duration> out;
  for (const auto& [peer, link] : links_by_peer_) {
    // The TCP fallback may end at a proxy, which is nearer than the peer.
    if (link->on_tcp() || link->silent_since || !link->overlays.established()) continue;
    auto trip = link->on_swift() ? link->swift->quality().min_round_trip() : std::nullopt;
    if (!trip) trip = by_tcp(link->id);
    if (trip) out.emplace(peer, *trip);
  }
  return out;
}

}  // namespace weft::dataplane
