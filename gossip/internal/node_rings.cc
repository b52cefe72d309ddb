// SPDX-License-Identifier: Apache-2.0
// Keeps frames from passing between hosts whose address rings cannot be merged. The allocator
// refuses such a ring, which closes the link; this sees to it that every link gets that check.
#include "gossip/node.h"

namespace weft::gossip {

// The ring precedes the overlay's messages on the stream, so the other end refuses it before the
// link can become established there. Peers that do not name their ring are always sent ours.
void Node::check_ring_first(PeerLink& link) {
  const std::uint64_t ours = channels_.ring_id();
  if (ours == kNoRing || link.theirs->ring_id == kNoRing) return;
  link.ring_checked = true;
  if (link.theirs->ring_id != ours) outbox_.send_state(link, Channel::ipam);
}

// After a refusal. Links that opened before both ends had a ring may lead to the other ring, too.
void Node::check_remaining_rings() {
  if (channels_.ring_id() == kNoRing) return;
  for (const auto& [peer, id] : links_.table()) {
    PeerLink& link = *links_.find(id);
    if (link.ring_checked) continue;
    link.ring_checked = true;
    outbox_.send_state(link, Channel::ipam);
  }
}

}  // namespace weft::gossip
