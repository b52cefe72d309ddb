// SPDX-License-Identifier: Apache-2.0
// Requests of clients: allocations, claims, primes and releases, answered at once or kept pending
// and retried. Refusals have Weave's texts, which clients show and scripts look for.
#include <algorithm>
#include <iterator>

#include "base/ensure.h"
#include "ipam-crdt/allocator.h"
#include "ipam-crdt/internal/limits.h"
#include "ipam-crdt/range_wire.h"
#include "ipam-crdt/subnet.h"

namespace weft::ipam {
namespace {

// A tiny range in a large subnet is usually left from static addresses, whose containers may
// return.
bool is_in_fragment(const Space& space, Ipv4Addr addr, IpRange subnet) {
  const auto limit =
      static_cast<std::uint32_t>(std::clamp<std::uint64_t>(subnet.size() / 256, 1, 32));
  const IpRange around{Ipv4Addr{addr.value - std::min(limit, addr.value)}, addr + (limit + 1)};
  return space.owned().size_in(around) <= limit;
}

constexpr std::string_view kUnknownOwner = "_";

// Addresses of unknown owners are stored under the address itself, so that each can be freed.
std::string filed_under(std::string_view owner, Ipv4Addr addr) {
  return owner == kUnknownOwner ? addr.text() : std::string(owner);
}

// Tries each of the requests in turn and keeps those that still wait.
template <class Request, class Try>
void retry(std::vector<Request>& requests, Try try_one) {
  std::vector<Request> waiting;
  for (Request& request : requests) {
    if (!try_one(request)) waiting.push_back(std::move(request));
  }
  requests = std::move(waiting);
}

template <class Request, class Match>
std::vector<Request> take_if(std::vector<Request>& from, Match match) {
  auto middle =
      std::stable_partition(from.begin(), from.end(), [&](const Request& r) { return !match(r); });
  std::vector<Request> taken(std::make_move_iterator(middle), std::make_move_iterator(from.end()));
  from.erase(middle, from.end());
  return taken;
}

}  // namespace

void Allocator::on_request(TimePoint now, RequestId id, Request request, Effects& out) {
  const EventScope event(*this, now, out);
  std::visit([&](auto& wanted) { serve(id, std::move(wanted)); }, request);
}

void Allocator::cancel(TimePoint now, RequestId id, Effects& out) {
  const EventScope event(*this, now, out);
  std::erase(primes_, id);
  take_if(blocks_, [&](const PendingBlock& r) { return r.id == id; });
  take_if(allocates_, [&](const PendingAllocate& r) { return r.id == id; });
  // A claim that was answered continues without its client.
  take_if(claims_, [&](const PendingClaim& r) { return r.id == id && !r.answered; });
}

void Allocator::retry_pending() {
  if (ring_.empty() || shut_down_) return;
  for (RequestId id : primes_)
    reply(id, effect::Done{});
  primes_.clear();
  retry(claims_, [&](PendingClaim& r) { return try_claim(r) == Progress::done; });
  retry(allocates_, [&](PendingAllocate& r) { return try_allocate(r) == Progress::done; });
  retry(blocks_, [&](PendingBlock& r) { return try_block(r) == Progress::done; });
}

void Allocator::serve(RequestId id, Allocate wanted) {
  if (shut_down_) return reply(id, effect::Cancelled{});
  if (!has_end(wanted.subnet) || !wanted.subnet.range().overlaps(ring_.universe())) {
    return reply(id, effect::Refused{"range " + wanted.subnet.text() +
                                     " out of bounds: " + config_.universe.text()});
  }
  if (allocates_.size() >= kPendingMax) {
    return reply(id, effect::Refused{"too many requests are waiting for an address"});
  }
  PendingAllocate request{.id = id, .wanted = std::move(wanted)};
  if (try_allocate(request) == Progress::waiting) allocates_.push_back(std::move(request));
}

Allocator::Progress Allocator::try_allocate(PendingAllocate& request) {
  const auto& [owner, subnet] = request.wanted;
  if (auto held = owned_.find(owner, subnet.range())) {
    reply(request.id, effect::Allocated{*held});
    return Progress::done;
  }
  establish();
  if (ring_.empty()) {
    request.waits_for = "the ring";
    return Progress::waiting;
  }
  if (mesh_.is_barred(now_)) {
    request.waits_for = "the mesh to accept this host";
    return Progress::waiting;
  }
  if (awaits_newer_ring()) {
    request.waits_for = "a peer's ring, which is newer than ours";
    return Progress::waiting;
  }
  if (awaits_gateway()) {
    request.waits_for = "the owner of the bridge's address to answer";
    return Progress::waiting;
  }
  if (auto addr = space_.allocate(choose(owner, subnet.host_range()))) {
    Cidr address = *Cidr::make(*addr, subnet.prefix_len());
    record(owner, address);
    shortages_.erase(subnet);
    reply(request.id, effect::Allocated{address});
    return Progress::done;
  }
  Verdict verdict = ask_for_space(subnet);
  request.waits_for = verdict.text;
  if (verdict.wait) return Progress::waiting;
  note_shortage(subnet);
  reply(request.id, effect::Refused{std::move(verdict.text)});
  return Progress::done;
}

// Picks the lowest free address that does not rest. If all do, picks the one that has rested
// longest. The last owner of a resting address gets it back at once. Fragments come after other
// free addresses.
IpRange Allocator::choose(const std::string& owner, IpRange range) {
  const auto rests = [&](const Released& r) {
    return now_ < r.at + config_.rest_time && range.contains(r.addr) &&
           space_.free().contains(r.addr);
  };
  IpRange longest;  // empty as long as none rests
  for (const Released& r : resting_) {
    if (!rests(r)) continue;
    if (r.owner == owner) return {r.addr, r.addr + 1};
    if (longest.empty()) longest = {r.addr, r.addr + 1};
  }
  IpRange left = range, fragment;
  while (auto addr = space_.free().first_in(left)) {
    const bool is_resting = std::any_of(resting_.begin(), resting_.end(), [&](const Released& r) {
      return r.addr == *addr && rests(r);
    });
    const bool in_fragment = is_in_fragment(space_, *addr, range);
    if (!is_resting && !in_fragment) return {*addr, *addr + 1};
    if (!is_resting && fragment.empty()) fragment = {*addr, *addr + 1};
    left.start = *addr + 1;
  }
  return fragment.empty() ? longest : fragment;
}

// Another program has used our range since we stored the ring, so others may have given out
// addresses that it calls free. The first ring from a peer settles that.
bool Allocator::awaits_newer_ring() const {
  return ring_outdated_ && now_ < *ring_known_at_ + kOutdatedWaitTime;
}

// The owner needs no route, because a neighbor can donate space before routes are computed. An
// owner with our nickname is this host before it lost its state. That one never answers, and stays
// in the topology for as long as a failed neighbor lists it.
bool Allocator::awaits_gateway() const {
  const auto will_be_answered = [this](const PendingClaim& claim) {
    if (!claim.wanted.is_gateway || claim.denied || !mesh_.known(claim.asked)) return false;
    const auto nickname = nicknames_.find(claim.asked);
    return nickname == nicknames_.end() || nickname->second != config_.nickname;
  };
  return now_ < *ring_known_at_ + kGatewayWaitTime &&
         std::ranges::any_of(claims_, will_be_answered);
}

void Allocator::serve(RequestId id, Claim wanted) {
  if (shut_down_) return reply(id, effect::Cancelled{});
  if (auto why = why_no_host(wanted)) return reply(id, effect::Refused{std::move(*why)});
  if (claims_.size() >= kPendingMax) {
    return reply(id, effect::Refused{"too many requests are waiting for an address"});
  }
  PendingClaim request{.id = id, .wanted = std::move(wanted)};
  if (try_claim(request) == Progress::waiting) claims_.push_back(std::move(request));
}

// A present owner keeps such an address, and so do containers that were already running.
std::optional<std::string> Allocator::why_no_host(const Claim& wanted) const {
  const Cidr address = wanted.address;
  if (is_host(address) || wanted.owner == kUnknownOwner) return std::nullopt;
  const std::string* holder = owned_.holder(address.addr());
  if (holder != nullptr && *holder == wanted.owner) return std::nullopt;
  return "address " + address.text() +
         (address.is_subnet() ? " is the network address of its subnet, which no host can have"
                              : " is the last of its subnet, which is the broadcast address") +
         ": choose another";
}

Allocator::Progress Allocator::try_claim(PendingClaim& request) {
  Ipv4Addr addr = request.wanted.address.addr();
  if (!ring_.universe().contains(addr)) return claim_outside(request);
  establish();
  auto owner = ring_.owner(addr);
  if (!owner) {
    if (request.wanted.no_error_on_unknown) succeed(request);
    request.waits_for = "the ring";
    return Progress::waiting;
  }
  if (!request.wanted.no_error_on_unknown && mesh_.is_barred(now_)) {
    request.waits_for = "the mesh to accept this host";
    return Progress::waiting;
  }
  return *owner == config_.name ? claim_ours(request) : claim_from(request, *owner);
}

// An address outside the universe is only recorded, so that the container's list is complete.
Allocator::Progress Allocator::claim_outside(PendingClaim& request) {
  Ipv4Addr addr = request.wanted.address.addr();
  const std::string* holder = owned_.holder(addr);
  if (holder == nullptr) {
    log(LogLevel::info, request.wanted.address.text() + " claimed by " + request.wanted.owner +
                            " is not in our range");
    record(request.wanted.owner, request.wanted.address);
  } else if (*holder != request.wanted.owner && request.wanted.owner != kUnknownOwner) {
    refuse(request, "address " + request.wanted.address.text() + " already in use by " + *holder);
    return Progress::done;
  }
  succeed(request);
  return Progress::done;
}

Allocator::Progress Allocator::claim_ours(PendingClaim& request) {
  Ipv4Addr addr = request.wanted.address.addr();
  const std::string* holder = owned_.holder(addr);
  if (holder == nullptr) {
    ensure(space_.claim(addr).has_value(), "ipam: an address in use has no holder");
    record(request.wanted.owner, request.wanted.address);
    succeed(request);
  } else if (*holder == request.wanted.owner || request.wanted.owner == kUnknownOwner) {
    succeed(request);
  } else if (*holder == addr.text()) {
    refuse(request, "address " + request.wanted.address.text() + " already in use");
  } else {
    refuse(request, "address " + request.wanted.address.text() + " is already owned by " + *holder);
  }
  return Progress::done;
}

// Adjacent addresses that we hold are claimed together, by the first of them; for the others this
// is empty. One by one, each of Docker's blocks would add hundreds of entries to the ring for good.
IpRange Allocator::range_to_claim(Ipv4Addr addr, PeerName range_owner) const {
  const auto is_stray = [&](Ipv4Addr one) {
    return owned_.holder(one) != nullptr && ring_.owner(one) == range_owner;
  };
  IpRange run{addr, addr + 1};
  if (!is_stray(addr)) return run;
  if (is_stray(Ipv4Addr{addr.value - 1})) return {};
  while (is_stray(run.end))
    run.end = run.end + 1;
  return run;
}

Allocator::Progress Allocator::claim_from(PendingClaim& request, PeerName range_owner) {
  const IpRange range = range_to_claim(request.wanted.address.addr(), range_owner);
  bool recently = request.asked == range_owner && request.asked_for == range && request.tried &&
                  now_ < *request.tried + kRetryInterval;
  if (recently) return Progress::waiting;
  if (std::exchange(request.asked, range_owner) != range_owner) request.denied = false;
  request.asked_for = range;
  request.tried = now_;
  request.sent = mesh_.reachable(range_owner);
  if (request.sent) {
    if (!range.empty()) unicast(range_owner, write_space_request(range));
    request.waits_for = display(range_owner) + " to hand it over";
    return Progress::waiting;
  }
  request.waits_for = display(range_owner) + ", which owns it, to be reachable";
  if (request.wanted.no_error_on_unknown) succeed(request);
  if (++request.tries <= kClaimTriesMax || request.answered) return Progress::waiting;
  refuse(request, "address " + request.wanted.address.text() + " is owned by other peer " +
                      display(range_owner) + " - it is not reachable");
  return Progress::done;
}

// A request is repeated at each change until its answer or the next tick. The owner may have no
// route back yet, and the first connection may be closed as a duplicate.
void Allocator::on_routes_change(TimePoint now, Effects& out) {
  const auto is_due = [this](const PendingClaim& claim) {
    return !claim.sent && !claim.asked_for.empty() && mesh_.reachable(claim.asked);
  };
  if (std::ranges::none_of(claims_, is_due)) return;
  const EventScope event(*this, now, out);
  for (PendingClaim& claim : claims_) {
    if (!is_due(claim)) continue;
    claim.sent = claim.denied;
    unicast(claim.asked, write_space_request(claim.asked_for));
  }
}

void Allocator::succeed(PendingClaim& request) {
  if (!request.answered) reply(request.id, effect::Done{});
  request.answered = true;
}

void Allocator::refuse(PendingClaim& request, std::string reason) {
  if (request.answered) {
    log(LogLevel::warning, "claim by " + request.wanted.owner + " failed after all: " + reason);
  } else {
    reply(request.id, effect::Refused{std::move(reason)});
  }
}

void Allocator::reply(RequestId id, Outcome outcome) {
  queue_.push_back(effect::Reply{.id = id, .outcome = std::move(outcome)});
}

// The address is used in our space, or outside of it altogether.
void Allocator::record(std::string_view owner, Cidr address) {
  std::string holder = filed_under(owner, address.addr());
  ensure(owned_.add(holder, address), "ipam: an address has two holders");
  owned_changed_.insert(std::move(holder));
  if (!space_.owns(address.addr())) return;
  freed_.emplace_back(address.addr(), -1);
}

void Allocator::drop(std::string_view owner, Ipv4Addr addr) {
  owned_.remove(owner, addr);
  owned_changed_.emplace(owner);
  if (!space_.release(addr)) return;
  freed_.emplace_back(addr, +1);
  std::erase_if(resting_, [&](const Released& r) {
    return r.addr == addr || now_ >= r.at + config_.rest_time;
  });
  if (resting_.size() == kRestingMax) resting_.pop_front();
  resting_.push_back({.at = now_, .addr = addr, .owner = std::string(owner)});
}

void Allocator::serve(RequestId id, const AwaitRing&) {
  if (shut_down_) return reply(id, effect::Cancelled{});
  establish();
  if (!ring_.empty()) return reply(id, effect::Done{});
  if (primes_.size() >= kPendingMax) {
    return reply(id, effect::Refused{"too many requests are waiting for the ring"});
  }
  primes_.push_back(id);
}

void Allocator::serve(RequestId id, const Release& wanted) {
  const bool known =
      wanted.address ? release_one(wanted.owner, *wanted.address) : release_all(wanted.owner);
  if (known) {
    reply(id, effect::Done{});
    retry_pending();
  } else if (wanted.address) {
    reply(id, effect::Refused{"Free: address " + wanted.address->text() + " not found for " +
                              wanted.owner});
  } else {
    reply(id, effect::Refused{"Delete: no addresses for " + wanted.owner});
  }
}

// Also cancels the owner's pending requests: its container is gone, and must not get an address
// later. Returns false if it neither held anything nor waited.
bool Allocator::release_all(std::string_view owner) {
  auto waited =
      take_if(allocates_, [&](const PendingAllocate& r) { return r.wanted.owner == owner; });
  for (const PendingAllocate& r : waited)
    reply(r.id, effect::Cancelled{});
  const bool claimed =
      cancel_claims([&](const PendingClaim& r) { return r.wanted.owner == owner; });
  const std::vector<Cidr> held = owned_.addresses(owner);
  for (Cidr address : held)
    drop(owner, address.addr());
  return !held.empty() || !waited.empty() || claimed;
}

bool Allocator::release_one(std::string_view owner, Ipv4Addr addr) {
  const std::string holder = filed_under(owner, addr);
  const bool claimed = cancel_claims([&](const PendingClaim& r) {
    return r.wanted.address.addr() == addr && filed_under(r.wanted.owner, addr) == holder;
  });
  const std::string* found = owned_.holder(addr);
  const bool held = found != nullptr && *found == holder;
  if (held) drop(holder, addr);
  return held || claimed;
}

bool Allocator::cancel_claims(const std::function<bool(const PendingClaim&)>& match) {
  const auto claims = take_if(claims_, match);
  for (const PendingClaim& r : claims) {
    if (!r.answered) reply(r.id, effect::Cancelled{});
  }
  return !claims.empty();
}

void Allocator::cancel_all() {
  for (const PendingBlock& r : std::exchange(blocks_, {}))
    reply(r.id, effect::Cancelled{});
  for (RequestId id : primes_)
    reply(id, effect::Cancelled{});
  for (const PendingAllocate& r : allocates_)
    reply(r.id, effect::Cancelled{});
  for (const PendingClaim& r : claims_) {
    if (!r.answered) reply(r.id, effect::Cancelled{});
  }
  primes_.clear();
  allocates_.clear();
  claims_.clear();
  propose_at_.reset();
}

}  // namespace weft::ipam
