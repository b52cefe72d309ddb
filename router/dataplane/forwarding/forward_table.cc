// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/forward_table.h"

#include <algorithm>

namespace weft::overlay {
namespace {

constexpr std::uint64_t kDigestModulus = 128;

// Never a multiple of the modulus, so that every peer counts.
std::uint64_t digest_term(PeerName peer) {
  return 1 + peer.value() % (kDigestModulus - 1);
}

}  // namespace

void ForwardTable::assign(const std::map<PeerName, PeerName>& unicast,
                          const std::map<PeerName, std::vector<PeerName>>& broadcast_hops,
                          const std::map<PeerName, PeerName>& broadcast_parents) {
  unicast_.clear();
  broadcast_.clear();
  hops_.clear();
  reachable_count_ = 0;
  digest_sum_ = 0;
  for (const auto& [destination, next_hop] : unicast) {
    const auto parent = broadcast_parents.find(destination);
    unicast_.push_back(
        {destination, next_hop, parent != broadcast_parents.end() ? parent->second : next_hop});
    if (!next_hop.known()) continue;
    ++reachable_count_;
    digest_sum_ += digest_term(destination);
  }
  for (const auto& [origin, hops] : broadcast_hops) {
    broadcast_.push_back({origin, hops_.size(), hops.size()});
    hops_.insert(hops_.end(), hops.begin(), hops.end());
  }
}

const ForwardTable::Unicast* ForwardTable::unicast(PeerName destination) const {
  const auto at = std::ranges::lower_bound(unicast_, destination, {}, &Unicast::destination);
  return at != unicast_.end() && at->destination == destination ? &*at : nullptr;
}

const ForwardTable::Broadcast* ForwardTable::broadcast(PeerName origin) const {
  const auto at = std::ranges::lower_bound(broadcast_, origin, {}, &Broadcast::origin);
  return at != broadcast_.end() && at->origin == origin ? &*at : nullptr;
}

std::optional<PeerName> ForwardTable::next_hop(PeerName destination) const {
  const Unicast* route = unicast(destination);
  if (route == nullptr || !route->next_hop.known()) return std::nullopt;
  return route->next_hop;
}

std::span<const PeerName> ForwardTable::flood_hops(PeerName origin) const {
  const Broadcast* tree = broadcast(origin);
  if (tree == nullptr) return {};
  return std::span(hops_).subspan(tree->first, tree->count);
}

PeerName ForwardTable::flood_parent(PeerName origin) const {
  const Unicast* route = unicast(origin);
  return route != nullptr && route->flood_parent.known() ? route->flood_parent : origin;
}

std::uint8_t ForwardTable::peer_digest(PeerName us) const {
  return static_cast<std::uint8_t>((digest_sum_ + digest_term(us)) % kDigestModulus);
}

bool ForwardTable::knows(PeerName peer) const {
  return unicast(peer) != nullptr || broadcast(peer) != nullptr;
}

}  // namespace weft::overlay
