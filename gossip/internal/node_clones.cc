// SPDX-License-Identifier: Apache-2.0
// The node's part in making a clone yield to its original: see gossip/clones.h.
#include "gossip/node.h"

namespace weft::gossip {

// `newcomer` has just completed a handshake, so it is alive. It need not collide with `current`:
// behind one NAT router, each of the two looks like a restart of the other.
bool Node::order_clone_out(PeerLink& newcomer, PeerLink& current) {
  const auto key = newcomer.stream->peer();
  if (!key || key != current.stream->peer() || newcomer.theirs->moved == current.theirs->moved)
    return false;
  const bool is_newcomer = newcomer.theirs->moved;
  if (is_newcomer && !current.rivals.on_rival(newcomer.theirs->uid)) return false;
  outbox_.send(is_newcomer ? newcomer : current, Tag::yield, {});
  if (!is_newcomer) return false;
  collision_.reset();
  failed_inbound_.forget(newcomer.remote.ip, newcomer.theirs->name, newcomer.theirs->nickname);
  close_link(newcomer.id, {.reason = "it is a clone", .end = LinkEnd::duplicate});
  return true;
}

// A token is easier to get than membership, so its holder's word is not enough.
void Node::on_yield_order(const PeerLink& from) {
  if (from.stream->peer() && !members().guests().is_ephemeral(from.theirs->name))
    yield_to_original(from);
}

void Node::yield_to_original(const PeerLink& witness) {
  if (config_.machine != MachineState::changed) return;
  config_.machine = MachineState::yielded;
  log(LogLevel::error, witness,
      "this host is a clone, and its original is running: leaving the mesh; see weave status");
}

void Node::adopt_machine() {
  if (config_.machine == MachineState::changed) config_.machine = MachineState::unchanged;
}

}  // namespace weft::gossip
