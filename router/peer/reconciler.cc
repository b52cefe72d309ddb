// SPDX-License-Identifier: Apache-2.0
#include "router/peer/reconciler.h"

#include <algorithm>
#include <bit>

#include "base/mix.h"
#include "base/overloaded.h"

namespace weft::peer {
namespace {

constexpr std::size_t kPartsPerBucket = 4;
// Longer than the period of gossip, which finds a postponed part again.
constexpr std::chrono::seconds kPostponedFor{60};
// Shorter than the period of gossip, so that each round tries a part once.
constexpr std::chrono::seconds kUselessFor{10};
// Comparisons with older neighbors are spread over this time for each neighbor, up to the maximum.
constexpr std::chrono::milliseconds kOlderSpread{50};
constexpr std::chrono::milliseconds kOlderSpreadMax{3000};

std::size_t bucket_of_part(const PartDigest& digest, unsigned bits) {
  return bits == 0 ? 0 : mix(digest.key + 1) >> (64 - bits);
}

BucketSums sums_of_parts(const std::vector<PartDigest>& digests, unsigned bits) {
  BucketSums out{.bits = bits, .sums = std::vector<std::uint32_t>(std::size_t{1} << bits)};
  for (const PartDigest& digest : digests)
    out.sums[bucket_of_part(digest, bits)] += static_cast<std::uint32_t>(digest.hash >> 32);
  return out;
}

}  // namespace

void Reconciler::on_difference(TimePoint now, PeerName neighbor, std::uint64_t hash, Effects& out) {
  enqueue({.neighbor = neighbor, .hash = hash, .offers = true});
  start_next(now, out);
}

void Reconciler::on_message(TimePoint now, PeerName from, const ReconcileMessage& message,
                            Effects& out) {
  const auto reply = [&](auto body) {
    out.messages.emplace_back(from, write({.request = message.request, .body = std::move(body)}));
  };
  std::visit(
      Overloaded{
          [&](const BucketSums& theirs) { reply(differing_digests(theirs)); },
          [&](const WantedParts& wanted) {
            if (!wanted.keys.empty()) reply(replica_.page(now, wanted.keys));
          },
          [&](const PartDigests& theirs) {
            if (accept_reply(from, message.request)) on_digests(now, theirs, out);
          },
          [&](const PartsPage& page) {
            if (accept_reply(from, message.request)) on_page(now, page, out);
          },
          [&](const StateOffer& offer) { enqueue({.neighbor = from, .hash = offer.state_hash}); },
      },
      message.body);
  start_next(now, out);
}

PartDigests Reconciler::differing_digests(const BucketSums& theirs) const {
  PartDigests out{.state_hash = replica_.hash().value_or(0), .digests = replica_.digests()};
  const BucketSums ours = sums_of_parts(out.digests, theirs.bits);
  std::erase_if(out.digests, [&](const PartDigest& digest) {
    const std::size_t bucket = bucket_of_part(digest, theirs.bits);
    return ours.sums[bucket] == theirs.sums[bucket];
  });
  return out;
}

bool Reconciler::accept_reply(PeerName from, std::uint32_t request) {
  if (fetch_ && fetch_->turn.neighbor == from) return fetch_->request == request;
  enqueue({.neighbor = from, .offers = true});
  return false;
}

void Reconciler::on_digests(TimePoint now, const PartDigests& theirs, Effects& out) {
  if (!fetch_) return;
  const PeerName neighbor = fetch_->turn.neighbor;
  if (now >= useless_until_) useless_.clear();
  fetch_->turn.hash = theirs.state_hash;
  fetch_->wanted.clear();
  for (const PartDigest& digest : theirs.digests) {
    const Replica::Need need = replica_.need(digest);
    if (need == Replica::Need::yes && !useless_.contains({digest.key, digest.hash})) {
      fetch_->wanted.push_back(digest);
    } else if (need == Replica::Need::later && postponed_.size() < kDigestsMax) {
      postponed_.insert_or_assign(digest.key, Postponed{neighbor, digest, now + kPostponedFor});
      postponed_sources_.insert(neighbor);
    }
  }
  request_parts(now, out);
}

void Reconciler::on_page(TimePoint now, const PartsPage& page, Effects& out) {
  if (!fetch_) return;
  std::vector<PartDigest>& wanted = fetch_->wanted;
  const auto answered =
      wanted.begin() + std::min<std::ptrdiff_t>(page.key_count, std::ssize(wanted));
  for (auto at = wanted.begin(); at != answered && useless_.size() < kDigestsMax; ++at) {
    if (replica_.need(*at) != Replica::Need::yes) continue;
    if (useless_.empty()) useless_until_ = now + kUselessFor;
    useless_.emplace(at->key, at->hash);
  }
  wanted.erase(wanted.begin(), answered);
  // Broadcasts may have brought some of the rest.
  std::erase_if(
      wanted, [&](const PartDigest& digest) { return replica_.need(digest) == Replica::Need::no; });
  request_parts(now, out);
}

void Reconciler::request_parts(TimePoint now, Effects& out) {
  if (!fetch_) return;
  WantedParts request;
  for (std::size_t i = 0; i < std::min(fetch_->wanted.size(), kWantedPartsMax); ++i)
    request.keys.push_back(fetch_->wanted[i].key);
  if (!request.keys.empty()) return send_request(now, {.body = std::move(request)}, out);
  const Turn turn = fetch_->turn;
  fetch_.reset();
  reply_timeout_ = kReplyTimeout;
  // An offer is never answered by an offer, so states that cannot become equal cause no loop.
  if (const auto ours = replica_.hash(); turn.offers && ours && ours != turn.hash) {
    out.messages.emplace_back(turn.neighbor, write({.body = StateOffer{*ours}}));
  }
}

void Reconciler::send_request(TimePoint now, ReconcileMessage message, Effects& out) {
  if (!fetch_) return;
  message.request = fetch_->request = ++last_request_;
  fetch_->reply_by = now + reply_timeout_;
  out.messages.emplace_back(fetch_->turn.neighbor, write(message));
}

void Reconciler::enqueue(const Turn& turn) {
  const auto queued = std::ranges::find(waiting_, turn.neighbor, &Turn::neighbor);
  if (queued == waiting_.end()) return waiting_.push_back(turn);
  queued->hash = turn.hash;
  queued->offers = queued->offers || turn.offers;
}

void Reconciler::start_next(TimePoint now, Effects& out) {
  if (fetch_ || waiting_.empty()) return;
  // Earlier fetches have often made our state equal to that of the others.
  const std::uint64_t ours = replica_.hash().value_or(0);
  std::erase_if(waiting_, [&](const Turn& turn) { return turn.hash == ours; });
  if (waiting_.empty()) return;
  fetch_ = Fetch{.turn = waiting_.front()};
  waiting_.pop_front();
  const std::vector<PartDigest> digests = replica_.digests();
  const auto bits = static_cast<unsigned>(std::bit_width(digests.size() / kPartsPerBucket));
  send_request(now, {.body = sums_of_parts(digests, std::min(bits, kSumBitsMax))}, out);
}

void Reconciler::compare_with_older(TimePoint now, PeerName neighbor, std::size_t neighbor_count) {
  const auto spread =
      std::min<std::uint64_t>(neighbor_count * kOlderSpread.count() + 1, kOlderSpreadMax.count());
  const std::chrono::milliseconds delay(mix(mix(self_.value()) ^ neighbor.value()) % spread);
  older_compare_at_.try_emplace(neighbor, now + delay);
}

void Reconciler::on_mesh_change(TimePoint now, Effects& out) {
  useless_.clear();
  std::erase_if(postponed_, [&](const auto& entry) {
    const Postponed& part = entry.second;
    const Replica::Need need = replica_.need(part.digest);
    if (need == Replica::Need::yes) enqueue({.neighbor = part.neighbor});
    return need != Replica::Need::later || part.until <= now;
  });
  if (postponed_.empty()) postponed_sources_.clear();
  start_next(now, out);
}

void Reconciler::on_neighbor_gone(TimePoint now, PeerName neighbor, Effects& out) {
  older_compare_at_.erase(neighbor);
  postponed_sources_.erase(neighbor);
  bool was_needed = std::erase_if(postponed_, [&](const auto& entry) {
                      return entry.second.neighbor == neighbor;
                    }) != 0;
  was_needed |=
      std::erase_if(waiting_, [&](const Turn& turn) { return turn.neighbor == neighbor; }) != 0;
  if (fetch_ && fetch_->turn.neighbor == neighbor) {
    fetch_.reset();
    was_needed = true;
  }
  if (!was_needed) return;
  // Only one source of each postponed part is remembered, so the others are asked again.
  for (const PeerName source : std::exchange(postponed_sources_, {}))
    enqueue({.neighbor = source});
  start_next(now, out);
}

void Reconciler::on_deadline(TimePoint now, Effects& out) {
  std::erase_if(older_compare_at_, [&](const auto& entry) {
    if (entry.second <= now) out.compare.push_back(entry.first);
    return entry.second <= now;
  });
  if (!fetch_ || now < fetch_->reply_by) return;
  fetch_.reset();
  reply_timeout_ = std::min<Duration>(2 * reply_timeout_, kReplyTimeoutMax);
  start_next(now, out);
}

std::optional<TimePoint> Reconciler::next_deadline() const {
  std::optional<TimePoint> next;
  if (fetch_) next = fetch_->reply_by;
  for (const auto& [neighbor, at] : older_compare_at_)
    next = earliest(next, at);
  return next;
}

}  // namespace weft::peer
