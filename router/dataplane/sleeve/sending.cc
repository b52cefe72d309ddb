// SPDX-License-Identifier: Apache-2.0
// Chooses how an ordinary frame is sent: whole with DF, whole without, in fragments or in pieces.
#include <algorithm>

#include "router/dataplane/packet/fragment.h"
#include "router/dataplane/packet/headers.h"
#include "router/dataplane/packet/icmp.h"
#include "router/dataplane/sleeve/tunnel.h"

namespace weft::sleeve {

Sent Tunnel::send(const Frame& frame, SendOptions options, Effects& out) {
  if (!alive_) return Sent::dead;
  if (!outbox_.remote()) return Sent::no_address;
  const auto layers = packet::parse_layers(frame.bytes);
  const auto network = layers && layers->vlan_tags == 0 ? layers->network : packet::Network::other;
  const bool fits = frame.bytes.size() <= static_cast<std::size_t>(mtu()) + kEthernetSize;
  switch (network) {
    case packet::Network::other:
      return fits ? send_whole(Path::non_df, frame, out) : send_unaltered(frame, out);
    case packet::Network::ipv4:
      break;
    case packet::Network::ipv6:
      // IPv6 may rely on 1,280 bytes: for a narrower path, or a flood whose sender cannot be told,
      // the tunnel splits the frame instead.
      if (fits) return send_whole(Path::df, frame, out);
      if (options.flood || mtu() < static_cast<int>(packet::kIpv6MtuMin)) {
        return send_unaltered(frame, out);
      }
      return Sent::must_not_split;
  }
  if (layers->dont_fragment) {
    if (fits) return send_whole(Path::df, frame, out);
    if (!options.flood) return Sent::must_not_split;
    return joins_pieces_ ? send_unaltered(frame, out) : send_fragments(frame, out);
  }
  const bool too_big_there =
      config_.far_mtu &&
      frame.bytes.size() > static_cast<std::size_t>(*config_.far_mtu) + kEthernetSize;
  if (stack_fragments_ && !too_big_there) {
    return fits ? send_whole(Path::non_df, frame, out) : send_unaltered(frame, out);
  }
  return fits ? send_whole(Path::df, frame, out) : send_fragments(frame, out);
}

Sent Tunnel::send_whole(Path path, const Frame& frame, Effects& out) {
  const auto room = outbox_.add(path, {frame.source, frame.destination}, frame.bytes.size(), out);
  if (!room) return Sent::too_big;
  std::ranges::copy(frame.bytes, room->begin());
  return Sent::queued;
}

// For a frame that exceeds the path MTU and must arrive as it is, such as one that is encrypted end
// to end. The kernel's IP fragments come last, because a firewall can begin to drop them unnoticed.
Sent Tunnel::send_unaltered(const Frame& frame, Effects& out) {
  if (!joins_pieces_) return send_whole(Path::non_df, frame, out);
  const std::size_t size = static_cast<std::size_t>(mtu()) + kEthernetSize - Piece::kHeaderSize;
  const std::size_t count = (frame.bytes.size() + size - 1) / size;
  if (count > Piece::kCountMax) return Sent::too_big;
  Piece piece{.serial = ++piece_serial_, .count = static_cast<std::uint8_t>(count), .bytes = {}};
  for (ByteView rest = frame.bytes; !rest.empty(); ++piece.index) {
    piece.bytes = rest.first(std::min(size, rest.size()));
    rest = rest.subspan(piece.bytes.size());
    const auto room = outbox_.add(Path::df, {frame.source, frame.destination},
                                  Piece::kHeaderSize + piece.bytes.size(), out);
    if (!room) return Sent::too_big;
    piece.write(*room);
  }
  return Sent::queued;
}

Sent Tunnel::send_fragments(const Frame& frame, Effects& out) {
  auto pieces = packet::Ipv4Fragmenter::make(frame.bytes, static_cast<std::size_t>(mtu()));
  if (!pieces) return Sent::too_big;
  while (const std::size_t size = pieces->next_size()) {
    const auto room = outbox_.add(Path::df, {frame.source, frame.destination}, size, out);
    if (!room) return Sent::too_big;
    pieces->write_next(*room);
  }
  return Sent::queued;
}

}  // namespace weft::sleeve
