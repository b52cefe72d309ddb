// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/packets/big_tcp.h"

#include <algorithm>

#include "base/ensure.h"
#include "router/dataplane/swift/core/packets/internal/flow_headers.h"

namespace weft::swift {

// Frames with VLAN tags are never joined beyond kIpPacketMax, and may be longer only by their tags.
bool BigPacketSplitter::is_big(const Injection& injection) {
  constexpr std::size_t kTagsSize = packet::kVlanTagsMax * packet::kVlanTagSize;
  return injection.count > 1 &&
         injection.size > packet::kEthernetHeaderSize + kTagsSize + kIpPacketMax;
}

BigPacketSplitter::BigPacketSplitter(const Injection& injection, const Output& output)
    : header_(injection.header),
      pieces_(std::span(output.pieces).subspan(injection.first, injection.count)) {
  ensure(is_big(injection) && header_.header_size <= kHeadersMax, "swift: not a BIG TCP packet");
}

bool BigPacketSplitter::next(Part& part) {
  if (pieces_done_ == pieces_.size()) return false;
  const bool is_first = pieces_done_ == 0;
  part.first_payload = pieces_[pieces_done_].subspan(is_first ? header_.header_size : 0);
  std::size_t size = header_.header_size + part.first_payload.size();
  std::size_t end = pieces_done_ + 1;
  for (; end < pieces_.size() && size + pieces_[end].size() <= kIpPacketMax; ++end)
    size += pieces_[end].size();
  part.more_payload = pieces_.first(end).subspan(pieces_done_ + 1);

  std::ranges::copy(pieces_.front().first(header_.header_size), headers_.begin());
  Byte* tcp = headers_.data() + header_.checksum_start;
  fields::put_u32(tcp + tcp_field::kSequence,
                  fields::u32(tcp + tcp_field::kSequence) + payload_done_);
  if (end != pieces_.size()) tcp[tcp_field::kFlags] &= ~Byte{tcp_flag::kFin};
  if (!is_first) tcp[tcp_field::kFlags] &= ~Byte{tcp_flag::kCwr};
  const bool ipv4 = header_.gso == Gso::tcp_v4;
  if (ipv4) {
    Byte* id = headers_.data() + packet::kEthernetHeaderSize + ipv4_field::kId;
    fields::put_u16(id, static_cast<std::uint16_t>(fields::u16(id) + pieces_done_));
  }
  write_lengths({.frame = headers_.data(),
                 .network_at = packet::kEthernetHeaderSize,
                 .transport_at = header_.checksum_start,
                 .v4 = ipv4,
                 .tcp = true},
                size);
  part.headers = ByteView(headers_).first(header_.header_size);
  pieces_done_ = end;
  payload_done_ += static_cast<std::uint32_t>(size - header_.header_size);
  return true;
}

}  // namespace weft::swift
