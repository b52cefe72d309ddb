// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/flood_log.h"

#include <algorithm>

#include "router/dataplane/packet/headers.h"

namespace weft::overlay {
namespace {

constexpr auto kRelaxed = std::memory_order_relaxed;

std::uint64_t mix_bytes(std::uint64_t hash, ByteView bytes) {
  for (; bytes.size() >= sizeof hash; bytes = bytes.subspan(sizeof hash))
    hash = mix_word(hash, load_u64(bytes));
  for (const Byte byte : bytes)
    hash = mix_word(hash, std::to_integer<std::uint64_t>(byte));
  return hash;
}

// The offset of the UDP or TCP checksum, or the frame's size if it has none.
std::size_t transport_checksum_at(ByteView frame) {
  constexpr std::size_t kInUdp = 6, kInTcp = 16;
  const auto layers = packet::parse_layers(frame);
  if (!layers || layers->network == packet::Network::other || layers->fragment) return frame.size();
  if (layers->protocol == packet::ip_protocol::kUdp) return layers->transport_at + kInUdp;
  if (layers->protocol == packet::ip_protocol::kTcp) return layers->transport_at + kInTcp;
  return frame.size();
}

std::uint64_t ticks_of(TimePoint time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

std::uint64_t check_of(FloodId flood, std::uint64_t until, std::uint64_t sender) {
  return mix_word(mix_word(flood.hash, until), sender);
}

}  // namespace

// Packet workers leave the checksum partial, and the other paths complete it.
FloodId FloodId::of(PeerName source, ByteView frame) {
  const std::size_t checksum_at = std::min(transport_checksum_at(frame), frame.size());
  std::uint64_t hash = mix_word(mix_word(0, source.value()), frame.size());
  hash = mix_bytes(hash, frame.first(checksum_at));
  hash = mix_bytes(hash, frame.subspan(std::min(checksum_at + 2, frame.size())));
  return {.source = source, .hash = mix_word(hash, 0)};
}

bool FloodLog::is_late_copy(TimePoint now, FloodId flood, PeerName sender) {
  const Entry& last = entries_[flood.hash % kFrames];
  const std::uint64_t until = last.until.load(kRelaxed);
  const std::uint64_t first_sender = last.sender.load(kRelaxed);
  if (ticks_of(now) >= until || sender.value() == first_sender ||
      last.check.load(kRelaxed) != check_of(flood, until, first_sender)) {
    return false;
  }
  const std::uint64_t key = check_of(flood, until, sender.value());
  return senders_[key % kFrames].exchange(key, kRelaxed) != key;
}

bool FloodLog::enter(TimePoint now, FloodId flood, PeerName sender) {
  if (is_late_copy(now, flood, sender)) return false;
  Entry& entry = entries_[flood.hash % kFrames];
  const std::uint64_t until = ticks_of(now + kWindow);
  entry.until.store(until, kRelaxed);
  entry.sender.store(sender.value(), kRelaxed);
  entry.check.store(check_of(flood, until, sender.value()), kRelaxed);
  return true;
}

}  // namespace weft::overlay
