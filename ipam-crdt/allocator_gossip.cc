// SPDX-License-Identifier: Apache-2.0
// The gossip protocol of the channel "IPallocation": handles peers' messages and writes ours.
#include <algorithm>

#include "ipam-crdt/allocator.h"
#include "ipam-crdt/internal/limits.h"
#include "ipam-crdt/range_wire.h"
#include "ipam-crdt/wire_limits.h"

namespace weft::ipam {

Refusal Allocator::on_gossip(TimePoint now, ByteView payload, Effects& out) {
  const EventScope event(*this, now, out);
  auto state = parse_state(payload);
  if (!state) return "undecodable IPAM gossip";
  return update(PeerName(), *state);
}

Refusal Allocator::on_broadcast(TimePoint now, PeerName origin, ByteView payload, Effects& out) {
  const EventScope event(*this, now, out);
  auto state = parse_state(payload);
  if (!state) return "undecodable IPAM broadcast of " + display(origin);
  if (origin == config_.name) return std::nullopt;
  if (auto refused = update(origin, *state)) return refused;
  // Another peer is asking for a ring, or electing one, and all peers will receive the result.
  if (ring_.empty() && !elector()) postpone_proposal();
  queue_.push_back(effect::RelayBroadcast{origin});
  return std::nullopt;
}

Refusal Allocator::on_unicast(TimePoint now, PeerName source, ByteView payload, Effects& out) {
  const EventScope event(*this, now, out);
  const std::string bad = "bad IPAM unicast of " + display(source);
  auto message = parse_unicast(payload);
  if (!message || source == config_.name || !source.known()) return bad;
  switch (message->kind) {
    case UnicastKind::ring_update: {
      auto state = parse_state(message->body);
      if (!state) return bad;
      return update(source, *state);
    }
    case UnicastKind::space_request:
    case UnicastKind::space_denied: {
      auto range = parse_range(message->body);
      if (!range) return bad;
      if (message->kind == UnicastKind::space_denied) {
        on_denied(source, *range);
      } else {
        donate(source, *range);
      }
      break;
    }
  }
  return std::nullopt;
}

// `sender` is unknown for plain gossip, which peers pass on.
Refusal Allocator::update(PeerName sender, const GossipState& state) {
  update_nicknames(state.nicknames);
  if (state.ring) return update_ring(*state.ring);
  if (!ring_.empty()) {
    if (sender.known()) send_state(sender);
  } else if (state.paxos) {
    update_paxos(*state.paxos);
  } else if (elector() && sender.known()) {
    establish();
  }
  return std::nullopt;
}

Refusal Allocator::update_ring(const RingData& theirs) {
  MergeOutcome merged = ring_.merge_yielding(theirs);
  const FreeSettled settled = merged.error ? FreeSettled{} : ring_.settle_free(theirs);
  if (merged.touched || settled.raised) ring_stored_ = false;
  if (merged.error) {
    if (merged.other_seeds) note_seeds(theirs);
    if (ring_.empty()) refused_ring_ = {.why = merged.why, .heard = now_};
    log(LogLevel::warning, "ring refused: " + merged.why, theirs.holder);
    return std::move(merged.why);
  }
  seed_conflicts_.erase(theirs.holder);
  const bool waited_for = !theirs.entries.empty() && std::exchange(ring_outdated_, false);
  if (!merged.updated && !settled.lowered) {
    if (waited_for) retry_pending();
    return std::nullopt;
  }
  prune_nicknames();
  ring_changed();
  return std::nullopt;
}

void Allocator::note_seeds(const RingData& theirs) {
  if (seed_conflicts_.size() >= kSeedConflictsMax && !seed_conflicts_.contains(theirs.holder)) {
    auto oldest = std::min_element(
        seed_conflicts_.begin(), seed_conflicts_.end(),
        [](const auto& a, const auto& b) { return a.second.heard < b.second.heard; });
    seed_conflicts_.erase(oldest);
  }
  OtherSeeds& conflict = seed_conflicts_[theirs.holder];
  conflict.seeds = theirs.seeds;
  conflict.heard = now_;
  std::vector<PeerName> named = ring_.seeds();
  named.insert(named.end(), theirs.seeds.begin(), theirs.seeds.end());
  named.push_back(theirs.holder);
  // The nicknames of peers that the mesh does not know are forgotten soon.
  for (const PeerName peer : named) {
    const auto known = nicknames_.find(peer);
    if (known != nicknames_.end()) conflict.nicknames[peer] = known->second;
  }
}

void Allocator::update_nicknames(const Nicknames& theirs) {
  for (const auto& [peer, nickname] : theirs) {
    if (peer == config_.name) continue;
    if (nicknames_.size() >= kNicknamesMax && !nicknames_.contains(peer)) continue;
    nicknames_[peer] = nickname;
  }
}

void Allocator::prune_nicknames() {
  std::set<PeerName> owners;
  for (const RingEntry& entry : ring_.entries())
    owners.insert(entry.peer);
  std::erase_if(nicknames_, [&](const auto& item) {
    PeerName peer = item.first;
    return peer != config_.name && !owners.contains(peer) && !mesh_.known(peer);
  });
}

void Allocator::on_peer_gone(TimePoint now, PeerName peer) {
  now_ = now;
  if (peer == config_.name) return;
  if (!ring_.has_entries_of(peer)) nicknames_.erase(peer);
  bool awaited = false;
  for (auto& [subnet, ask] : asks_)
    awaited = awaited || ask.peer == peer;
  if (awaited) next_tick_ = now_;  // the requests that wait for it must ask another peer
}

Bytes Allocator::state(TimePoint now) const {
  bool has_ring = !ring_.empty();
  const auto told = votes(now);
  return write_state({.now = config_.wall.unix_seconds(now),
                      .nicknames = nicknames_,
                      .paxos = told ? &*told : nullptr,
                      .ring = has_ring ? &ring_.data() : nullptr});
}

Bytes Allocator::common_state() const {
  RingData ring = ring_.data();
  ring.holder = {};
  const auto told = votes(now_);
  return write_state(
      {.nicknames = {}, .paxos = told ? &*told : nullptr, .ring = ring_.empty() ? nullptr : &ring});
}

void Allocator::send_state(PeerName to) {
  settle_free_counts();
  unicast(to, write_ring_update(state(now_)));
}

void Allocator::unicast(PeerName to, Bytes payload) {
  queue_.push_back(effect::Unicast{.destination = to, .payload = std::move(payload)});
}

void Allocator::broadcast() {
  if (broadcast_due_) return;
  broadcast_due_ = true;
  queue_.push_back(effect::Broadcast{});
}

}  // namespace weft::ipam
