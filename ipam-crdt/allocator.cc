// SPDX-License-Identifier: Apache-2.0
// The life cycle of the allocator: restoring its state, establishing the ring, following its
// changes, and the retry tick.
#include "ipam-crdt/allocator.h"

#include <algorithm>
#include <iterator>

#include "base/ensure.h"
#include "ipam-crdt/internal/limits.h"
#include "ipam-crdt/ring_wire.h"

namespace weft::ipam {

Allocator::Allocator(AllocatorConfig config, Rng& rng, const MeshView& mesh)
    : config_(std::move(config)),
      rng_(rng),
      mesh_(mesh),
      ring_(config_.universe.range(), config_.name) {
  ensure(check_ranges(config_.universe, config_.default_subnet).has_value(),
         "ipam: the ranges were not checked");
  paxos_.emplace(NodeId{.name = config_.name, .uid = config_.uid});
  nicknames_[config_.name] = config_.nickname;
}

void Allocator::start(TimePoint now, const StoredAllocator& stored, Effects& out) {
  const EventScope event(*this, now, out);
  if (stored.ring) restore_ring(*stored.ring);
  restore_owned(stored.owned);
  if (!ring_.empty()) {
    ring_outdated_ = stored.outdated;
    ring_changed();
  } else if (const auto* seed = std::get_if<InitSeed>(&config_.init)) {
    log(LogLevel::info, "starting the ring with the given seed");
    create_ring(normalised(seed->peers));
    broadcast();
  }
}

void Allocator::restore_ring(const Bytes& stored) {
  if (restore_promise(stored)) return;
  auto set_aside = [&](const std::string& why) {
    log(LogLevel::warning, "the stored ring is ignored: " + why);
  };
  auto data = parse_ring(stored);
  if (!data) return set_aside(std::string(data.error().what));
  if (data->entries.empty()) return set_aside("it is empty");
  if (data->universe != ring_.universe()) {
    return set_aside("it covers [" + data->universe.start.text() + "," + data->universe.end.text() +
                     "), but the range is now " + config_.universe.text());
  }
  if (data->holder != config_.name) {
    return set_aside("it belongs to " + data->holder.text() + ", but we are now " +
                     config_.name.text());
  }
  auto ring = Ring::restore(std::move(*data), config_.name);
  if (!ring) return set_aside(std::string(ring.error().what));
  ring_ = std::move(*ring);
}

// Before there was a ring we stored our promise in the vote for one: a node that forgets it could
// help to elect a second ring.
bool Allocator::restore_promise(const Bytes& stored) {
  auto state = parse_state(stored);
  if (!state || !state->paxos || state->ring) return false;
  for (const auto& [node, claims] : *state->paxos) {
    if (node.name != config_.name || !elector()) continue;
    paxos_.emplace(node, claims);
    promise_stored_ = claims;
  }
  return true;
}

void Allocator::store_promise(Effects& out) {
  if (!elector()) return;
  NodeClaims claims = paxos_->own_claims();
  if (claims.same_as(promise_stored_)) return;
  PaxosState own{{paxos_->self(), claims}};
  out.push_back(effect::StoreRing{write_state({.nicknames = {}, .paxos = &own})});
  promise_stored_ = std::move(claims);
}

void Allocator::restore_owned(const OwnedMap& stored) {
  for (const auto& [owner, addresses] : stored) {
    if (addresses.empty()) owned_changed_.insert(owner);
    for (Cidr address : addresses) {
      if (owned_.add(owner, address)) continue;
      owned_changed_.insert(owner);
      log(LogLevel::error, "the stored table assigns " + address.text() + " to " + owner +
                               " and to " + *owned_.holder(address.addr()) +
                               ": the latter keeps it");
    }
  }
}

void Allocator::settle(Effects& out) {
  if (lacks_share()) ask_for_share();
  settle_free_counts();
  settle_denied();
  store_promise(out);
  if (!std::exchange(ring_stored_, true)) {
    last_change_ = difference(ring_.data(), last_entries_);
    last_entries_ = ring_.entries();
    out.push_back(effect::StoreRing{write_ring(ring_.data())});
  }
  for (const std::string& owner : owned_changed_) {
    out.push_back(effect::StoreOwned{.owner = owner, .addresses = owned_.addresses(owner)});
  }
  owned_changed_.clear();
  std::move(queue_.begin(), queue_.end(), std::back_inserter(out));
  queue_.clear();
  broadcast_due_ = false;
  verdicts_.clear();
  drop_unused_asks();
  arm_tick();
}

void Allocator::on_deadline(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  on_election_deadline();
  if (!next_tick_ || now_ < *next_tick_) return;
  next_tick_.reset();
  for (auto& [subnet, ask] : asks_)
    ask.denied.clear();
  retry_pending();
}

std::optional<TimePoint> Allocator::next_deadline() const {
  return earliest(next_tick_, earliest(propose_at_, accept_at_));
}

void Allocator::arm_tick() {
  bool needed = anything_pending() || lacks_share();
  if (!needed) next_tick_.reset();
  if (needed && !next_tick_) next_tick_ = now_ + kRetryInterval;
}

bool Allocator::anything_pending() const {
  return !primes_.empty() || !claims_.empty() || !allocates_.empty() || !blocks_.empty();
}

void Allocator::create_ring(const std::vector<PeerName>& peers) {
  ring_.claim_for_peers(peers);
  ring_changed();
}

// Called when ranges of the ring have changed owners, or the ring has just been created.
void Allocator::ring_changed() {
  ring_known();
  follow_ring();
  retry_pending();
}

void Allocator::ring_known() {
  propose_at_.reset();
  accept_at_.reset();
  paxos_.reset();
  if (ring_known_at_) return;
  ring_known_at_ = now_;
  claim_back(
      difference(IntervalSet({ring_.universe()}), IntervalSet(ring_.ranges_of(config_.name))));
}

void Allocator::follow_ring() {
  ring_stored_ = false;
  ranges_changed_ = true;
  verdicts_.clear();
  Space::Change change = space_.set_ranges(ring_.ranges_of(config_.name));
  for (IpRange range : change.gained) {
    for (Ipv4Addr addr : owned_.addresses_in(range)) {
      ensure(space_.claim(addr).has_value(), "ipam: an address just gained is in use");
    }
  }
  claim_back(change.lost);
  if (change.gained.empty()) return;
  for (auto& [subnet, ask] : asks_) {  // answered: the requests that still wait may ask again
    ask.peer = PeerName();
    ask.unanswered.clear();
  }
  for (PendingBlock& request : blocks_)
    request.asked = PeerName();
}

// Handles addresses that containers hold though they are not ours (any more). It asks the owner for
// each; if that has not given it to somebody else, the conflict is solved.
void Allocator::claim_back(const std::vector<IpRange>& ranges) {
  for (IpRange range : ranges) {
    for (Ipv4Addr addr : owned_.addresses_in(range)) {
      const std::string& owner = *owned_.holder(addr);
      log(LogLevel::warning, addr.text() + " is held by " + owner + " but its range is owned by " +
                                 display(*ring_.owner(addr)) +
                                 ", as after weave rmpeer or an expired lease");
      if (shut_down_ || claims_.size() >= kPendingMax) continue;
      claims_.push_back({.wanted = {.owner = owner,
                                    .address = *owned_.find(owner, {addr, addr + 1}),
                                    .no_error_on_unknown = true},
                         .answered = true});
    }
  }
}

// The ring reports the free addresses in our ranges; every change of their number raises a version.
void Allocator::settle_free_counts() {
  if (ranges_changed_) {
    ensure(space_.owned() == IntervalSet(ring_.ranges_of(config_.name)),
           "ipam: ring and space disagree about what is ours");
    if (ring_.report_free(space_)) ring_stored_ = false;
  } else if (!freed_.empty()) {
    bool was_full = true;
    for (const auto& [addr, delta] : freed_) {
      ring_.adjust_free(addr, delta);
      was_full = was_full && delta > 0;
    }
    ring_stored_ = false;
    // Peers ask only owners that report free addresses.
    if (was_full && space_.free_count() == freed_.size()) broadcast();
  }
  ranges_changed_ = false;
  freed_.clear();
}

void Allocator::settle_denied() {
  if (shut_down_) return;  // that cancels the claims, but not the conflicts
  denied_.clear();
  for (const PendingClaim& claim : claims_) {
    const Ipv4Addr addr = claim.wanted.address.addr();
    if (!claim.denied || claim.wanted.owner == addr.text()) continue;
    if (claim.wanted.owner != kReservedOwner || runtime_block_.contains(addr)) denied_.insert(addr);
  }
}

void Allocator::log(LogLevel level, std::string text, PeerName peer) {
  queue_.push_back(LogLine{.level = level,
                           .component = "ipam",
                           .peer = peer.known() ? display(peer) : "",
                           .text = std::move(text)});
}

std::string Allocator::display(PeerName peer) const {
  auto nickname = nicknames_.find(peer);
  bool named = nickname != nicknames_.end() && !nickname->second.empty();
  return named ? display_name(peer, nickname->second) : peer.text();
}

}  // namespace weft::ipam
