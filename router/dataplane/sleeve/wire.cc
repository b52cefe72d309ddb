// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/sleeve/wire.h"

#include <algorithm>
#include <utility>

#include "router/dataplane/packet/headers.h"

namespace weft::sleeve {

constexpr std::uint64_t kPieceMark = ~std::uint64_t{0};

std::optional<Piece> Piece::parse(ByteView frame) {
  if (frame.size() < kHeaderSize || load_u64(frame) != kPieceMark) return std::nullopt;
  return Piece{.serial = load_u32(frame.subspan(8)),
               .index = std::to_integer<std::uint8_t>(frame[12]),
               .count = std::to_integer<std::uint8_t>(frame[13]),
               .bytes = frame.subspan(kHeaderSize)};
}

void Piece::write(ByteSpan out) const {
  store_u64(out, kPieceMark);
  store_u32(out.subspan(8), serial);
  out[12] = Byte{index};
  out[13] = Byte{count};
  std::ranges::copy(bytes, out.subspan(kHeaderSize).begin());
}

std::optional<Frame> FrameReader::next() {
  if (rest_.empty()) return std::nullopt;
  if (rest_.size() < kFrameHeaderSize) {
    malformed_ = true;
    rest_ = {};
    return std::nullopt;
  }
  const std::size_t size = load_u16(rest_.subspan(12));
  const ByteView header = rest_.first(kFrameHeaderSize);
  rest_ = rest_.subspan(kFrameHeaderSize);
  if (size > rest_.size()) {
    malformed_ = true;
    rest_ = {};
    return std::nullopt;
  }
  Frame frame{.source = PeerName::from_u48(packet::load_u48(header)),
              .destination = PeerName::from_u48(packet::load_u48(header.subspan(6))),
              .bytes = rest_.first(size)};
  rest_ = rest_.subspan(size);
  return frame;
}

std::optional<PeerName> parse_sender(ByteView datagram) {
  if (datagram.size() < kSenderSize) return std::nullopt;
  return PeerName::from_u48(packet::load_u48(datagram));
}

void write_frame_header(ByteSpan out, PeerName source, PeerName destination, std::size_t size) {
  packet::store_u48(out, source.value());
  packet::store_u48(out.subspan(6), destination.value());
  store_u16(out.subspan(12), static_cast<std::uint16_t>(size));
}

}  // namespace weft::sleeve
