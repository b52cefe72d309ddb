// SPDX-License-Identifier: Apache-2.0
// Status and load of the allocator, for operators and tests.
#include "ipam-crdt/allocator.h"

namespace weft::ipam {

AllocatorStatus Allocator::status() const {
  AllocatorStatus out;
  if (propose_at_) {
    out.paxos = PaxosStatus{.elector = elector()};
    if (elector()) {
      out.paxos->known_nodes = paxos_->state().size();
      out.paxos->quorum = paxos_->quorum();
    }
  }
  out.universe = ring_.universe();
  out.universe_text = config_.universe.text();
  out.default_subnet = config_.default_subnet.text();
  out.universe_size = config_.universe.size();
  out.active = space_.used_count();
  for (const RangeOwner& part : ranges(ring_.data())) {
    const RingEntry& entry = ring_.entries()[part.entry];
    auto nickname = nicknames_.find(entry.peer);
    out.entries.push_back({.token = part.range.start,
                           .size = part.range.size(),
                           .peer = entry.peer,
                           .nickname = nickname == nicknames_.end() ? "" : nickname->second,
                           .known_peer = entry.peer == config_.name || mesh_.known(entry.peer),
                           .version = entry.version,
                           .free = entry.free});
  }
  for (Ipv4Addr addr : owned_.addresses_in(ring_.universe())) {
    if (space_.owns(addr)) continue;
    const std::string& owner = *owned_.holder(addr);
    Cidr address = *owned_.find(owner, {addr, addr + 1});
    out.strays.push_back({.ident = owner,
                          .address = address,
                          .owner = ring_.owner(addr),
                          .denied = denied_.contains(addr)});
  }
  for (const PendingAllocate& p : allocates_) {
    out.pending_allocates.push_back(
        {.ident = p.wanted.owner, .what = p.wanted.subnet.text(), .reason = p.waits_for});
  }
  for (const PendingClaim& p : claims_) {
    if (p.denied) continue;  // it is among the strays
    out.pending_claims.push_back(
        {.ident = p.wanted.owner, .what = p.wanted.address.text(), .reason = p.waits_for});
  }
  for (const auto& [holder, other] : seed_conflicts_) {
    out.seed_conflicts.push_back({.holder = holder,
                                  .nicknames = other.nicknames,
                                  .theirs = other.seeds,
                                  .ours = ring_.seeds(),
                                  .heard = other.heard});
  }
  if (ring_.empty()) out.refused_ring = refused_ring_;
  out.shortages = shortages();
  out.reserved = owned_.addresses(kReservedOwner);
  out.pending_prime = !primes_.empty();
  out.shut_down = shut_down_;
  return out;
}

AllocatorLoad Allocator::load() const {
  return {.primes = primes_.size(),
          .claims = claims_.size(),
          .allocates = allocates_.size(),
          .asks = asks_.size(),
          .nicknames = nicknames_.size(),
          .entries = ring_.entries().size(),
          .voters = paxos_ ? paxos_->state().size() : 0,
          .seed_conflicts = seed_conflicts_.size()};
}

}  // namespace weft::ipam
