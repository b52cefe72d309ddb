// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/flood_filter.h"

#include <algorithm>
#include <utility>

#include "router/dataplane/packet/headers.h"

namespace weft::overlay {
namespace {

// One step of a multiplicative hash. It needs no key: a peer that could aim at a collision could
// also send the frame itself.
std::uint64_t mix_word(std::uint64_t hash, std::uint64_t word) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15U;
  hash = (hash ^ word) * kGoldenRatio;
  return hash ^ (hash >> 32);
}

std::uint64_t hash_frame(PeerName source, ByteView frame) {
  std::uint64_t hash = mix_word(mix_word(0, source.value()), frame.size());
  for (; frame.size() >= sizeof hash; frame = frame.subspan(sizeof hash))
    hash = mix_word(hash, load_u64(frame));
  for (const Byte byte : frame)
    hash = mix_word(hash, std::to_integer<std::uint64_t>(byte));
  return mix_word(hash, 0);
}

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

Drop FloodFilter::on_off_tree(TimePoint now, PeerName source, ByteView frame, PeerName sender) {
  Seen& seen = find(now, source, frame);
  const bool repeat = is_late_copy(now, seen.hash, sender) || now < seen.until;
  seen.until = seen.off_tree_until = now + kWindow;
  if (repeat) return Drop::flood_duplicate;
  if (!spend_budget(now, budget_of(source).off_tree, kOffTreeCost)) return Drop::flood_limit;
  note_delivery(now, seen.hash, sender);
  return Drop::none;
}

// Only the new parent's first copy is dropped, so a stream of identical datagrams goes on.
Drop FloodFilter::on_parent(TimePoint now, PeerName source, ByteView frame, PeerName parent) {
  const std::uint64_t hash = hash_frame(source, frame);
  const Relayed before =
      std::exchange(relayed_[hash % kFrames], {hash, now + kDetourWindow, parent});
  const bool again = before.hash == hash && now < before.until && before.parent != parent;
  return again ? Drop::flood_duplicate : Drop::none;
}

Drop FloodFilter::on_unmarked(TimePoint now, PeerName source, ByteView frame) {
  Seen& seen = find(now, source, frame);
  seen.until = now + kWindow;
  if (!std::exchange(seen.from_parent, true)) return Drop::none;
  // A frame that repeats and also arrives by other paths is going round a loop.
  if (now < seen.off_tree_until) return Drop::flood_duplicate;
  // The datagrams of a multicast stream may all be the same.
  if (carries_udp(frame)) return Drop::none;
  return spend_budget(now, budget_of(source).repeats, kRepeatCost) ? Drop::none : Drop::flood_limit;
}

FloodFilter::Seen& FloodFilter::find(TimePoint now, PeerName source, ByteView frame) {
  const std::uint64_t hash = hash_frame(source, frame);
  Seen& seen = seen_[hash % kFrames];
  if (seen.hash != hash || now >= seen.until) seen = {.hash = hash};
  return seen;
}

bool FloodFilter::delivers_unmarked(TimePoint now, PeerName source, ByteView frame,
                                    PeerName parent) {
  const std::uint64_t hash = hash_frame(source, frame);
  if (is_late_copy(now, hash, parent)) return false;
  note_delivery(now, hash, parent);
  return true;
}

// A neighbor that brings a frame for the second time shows that the source has sent it again.
bool FloodFilter::is_late_copy(TimePoint now, std::uint64_t hash, PeerName sender) {
  const Delivery& last = deliveries_[hash % kFrames];
  return last.hash == hash && now < last.until && sender != last.sender && add_sender(last, sender);
}

void FloodFilter::note_delivery(TimePoint now, std::uint64_t hash, PeerName sender) {
  deliveries_[hash % kFrames] = {hash, now + kDetourWindow, sender};
}

bool FloodFilter::add_sender(const Delivery& delivery, PeerName sender) {
  const auto time = static_cast<std::uint64_t>(delivery.until.time_since_epoch().count());
  const std::uint64_t key = mix_word(mix_word(delivery.hash, time), sender.value());
  return std::exchange(senders_[key % kFrames], key) != key;
}

FloodFilter::Budget& FloodFilter::budget_of(PeerName source) {
  return budgets_[mix_word(0, source.value()) % kSources];
}

}  // namespace weft::overlay
