// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/flood_filter.h"

#include <algorithm>
#include <utility>

#include "router/dataplane/packet/headers.h"

namespace weft::overlay {
namespace {

bool spend_budget(TimePoint now, TimePoint& full_at, Duration cost) {
  const TimePoint after = std::max(full_at, now) + cost;
  if (after - now > FloodFilter::kWindow) return false;
  full_at = after;
  return true;
}

bool carries_udp(ByteView frame) {
  const auto layers = packet::parse_layers(frame);
  return layers && layers->network != packet::Network::other &&
         layers->protocol == packet::ip_protocol::kUdp;
}

}  // namespace

Drop FloodFilter::on_off_tree(TimePoint now, FloodId flood, PeerName sender) {
  Seen& seen = find(now, flood);
  const bool repeat = logs_->delivered.is_late_copy(now, flood, sender) || now < seen.until;
  seen.until = seen.off_tree_until = now + kWindow;
  if (repeat) return Drop::flood_duplicate;
  const bool has_budget = spend_budget(now, budget_of(flood.source).off_tree, kOffTreeCost);
  return has_budget ? Drop::none : Drop::flood_limit;
}

// Only the new parent's first copy is dropped, so a stream of identical datagrams goes on.
Drop FloodFilter::on_parent(TimePoint now, FloodId flood, PeerName parent) {
  return logs_->relayed.enter(now, flood, parent) ? Drop::none : Drop::flood_duplicate;
}

Drop FloodFilter::on_unmarked(TimePoint now, FloodId flood, ByteView frame) {
  Seen& seen = find(now, flood);
  seen.until = now + kWindow;
  if (!std::exchange(seen.from_parent, true)) return Drop::none;
  // A frame that repeats and also arrives by other paths is going round a loop.
  if (now < seen.off_tree_until) return Drop::flood_duplicate;
  // The datagrams of a multicast stream may all be the same.
  if (carries_udp(frame)) return Drop::none;
  const bool has_budget = spend_budget(now, budget_of(flood.source).repeats, kRepeatCost);
  return has_budget ? Drop::none : Drop::flood_limit;
}

bool FloodFilter::delivers(TimePoint now, FloodId flood, PeerName sender) {
  return logs_->delivered.enter(now, flood, sender);
}

FloodFilter::Seen& FloodFilter::find(TimePoint now, FloodId flood) {
  Seen& seen = seen_[flood.hash % kFrames];
  if (seen.hash != flood.hash || now >= seen.until) seen = {.hash = flood.hash};
  return seen;
}

FloodFilter::Budget& FloodFilter::budget_of(PeerName source) {
  return budgets_[mix_word(0, source.value()) % kSources];
}

}  // namespace weft::overlay
