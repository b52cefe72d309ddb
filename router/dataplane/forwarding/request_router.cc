// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/request_router.h"

namespace weft::overlay {
namespace {

// Fibonacci hashing: the upper bits depend on all of the input.
std::uint64_t query_hash(const AddressQuery& query) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  const ByteView target(query.target.octets());
  std::uint64_t hash = 0;
  for (const auto word : {query.requester.value, load_u64(target), load_u64(target.subspan(8))})
    hash = (hash ^ word) * kGoldenRatio;
  return hash;
}

}  // namespace

std::optional<RequestRouter::Route> RequestRouter::route(TimePoint now, ByteView frame,
                                                         const ForwardTable& routes) {
  const auto request = parse_address_request(frame);
  if (!request) return std::nullopt;
  const auto owner = owner_for(*request, routes);
  const std::uint64_t directed_repeats = routes.reachable_count() < kSmallMeshMax ? 0 : 1;
  if (!owner || (count_repeats(now, request->query) > directed_repeats &&
                 !owners_->direct_only.contains(*owner))) {
    ++counts_.flooded;
    return std::nullopt;
  }
  ++counts_.directed;
  return Route{.owner = *owner, .report = request_reports_.take(now)};
}

bool RequestRouter::reports_reply(TimePoint now, ByteView frame) {
  return owners_ && parse_address_reply(frame) && reply_reports_.take(now);
}

PeerName RequestRouter::destination_owner(ByteView frame) const {
  const auto address = addressee_of(frame);
  return address && owners_ ? owners_->owner(*address).value_or(PeerName()) : PeerName();
}

std::optional<PeerName> RequestRouter::owner_for(const AddressRequest& request,
                                                 const ForwardTable& routes) const {
  if (!owners_) return std::nullopt;
  // A sender outside our share may have moved here, and its request updates everyone's caches.
  const bool link_local = !request.sender.is_ipv4() && request.sender.link_local();
  if (!link_local && owners_->owner(request.sender) != us_) return std::nullopt;
  const auto owner = owners_->owner(request.query.target);
  return owner &&
                 (*owner == us_ || routes.next_hop(*owner) || owners_->direct_only.contains(*owner))
             ? owner
             : std::nullopt;
}

std::uint64_t RequestRouter::count_repeats(TimePoint now, const AddressQuery& query) {
  const std::uint64_t hash = query_hash(query);
  Asked& asked = asked_[hash >> (64 - kSlotBits)];
  const bool repeat = asked.hash == hash && now < asked.until;
  asked = {.hash = hash, .until = now + kRepeatWindow, .repeats = repeat ? asked.repeats + 1 : 0};
  return asked.repeats;
}

}  // namespace weft::overlay
