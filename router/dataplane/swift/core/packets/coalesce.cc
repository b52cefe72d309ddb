// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/packets/coalesce.h"

#include <algorithm>
#include <cstring>

#include "router/dataplane/packet/headers.h"
#include "router/dataplane/swift/core/packets/internal/fields.h"

namespace weft::swift {
namespace {

bool has_ending_flag(const FlowHeaders& headers, bool big) {
  return (headers.flags & tcp_flag::kEnding & ~(big ? tcp_flag::kPush : 0)) != 0;
}

}  // namespace

Coalescer::Coalescer(Options options) : options_(options) {
  for (Held& held : held_)
    held.pieces.reserve(kJoinedBigMax);
}

// IDs must be consecutive, or, with DF, may all be the same.
bool Coalescer::id_follows(Held& held, const FlowHeaders& next) {
  if (!next.v4) return true;
  const bool df =
      (fields::u16(next.frame + next.network_at + ipv4_field::kFragment) & 0x4000U) != 0;
  const bool counted = next.id == held.next_id;
  const bool fixed = df && next.id == held.headers.id;
  switch (held.id_kind) {
    case IdKind::undecided:
      held.id_kind = counted ? IdKind::counted : IdKind::fixed;
      return counted || fixed;
    case IdKind::counted:
      return counted;
    case IdKind::fixed:
      return fixed;
  }
  return false;
}

bool Coalescer::follows(Held& held, const FlowHeaders& next) {
  const std::size_t payload = next.payload();
  if (payload == 0 || payload > held.segment_size) return false;
  if (next.tcp && next.sequence != held.next_sequence) return false;
  if ((next.flags & tcp_flag::kCwr) != 0) return false;
  const std::size_t most = held.big ? kJoinedBigMax : next.tcp ? kJoinedMax : kJoinedUdpMax;
  if (held.pieces.size() >= most) return false;
  const std::size_t size_max = held.big ? kBigFrameMax : held.headers.network_at + kIpPacketMax;
  if (held.size + payload > size_max) return false;
  return headers_match(held.headers, next) && id_follows(held, next);
}

bool Coalescer::may_be_big(const FlowHeaders& headers) const {
  return headers.tcp && (headers.v4 ? options_.big_tcp.ipv4 : options_.big_tcp.ipv6) &&
         headers.network_at == packet::kEthernetHeaderSize &&
         fields::u48(headers.frame) != options_.host.value;
}

bool Coalescer::may_be_first(const FlowHeaders& headers) const {
  return headers.payload() >= SegmentCutter::kPayloadMin &&
         !has_ending_flag(headers, may_be_big(headers));
}

// True if nothing may follow `headers`, the segment that was joined last.
bool Coalescer::ends(const Held& held, const FlowHeaders& headers) {
  return (!held.big && headers.payload() < held.segment_size) || has_ending_flag(headers, held.big);
}

std::size_t Coalescer::find(const FlowHeaders& headers) const {
  // The newest is the likeliest.
  for (std::size_t i = count_; i > 0; --i) {
    if (same_flow(held_[i - 1].headers, headers)) return i - 1;
  }
  return count_;
}

void Coalescer::add(const Segment& segment, Output& out) {
  FlowHeaders headers;
  if (!parse_flow_headers(segment, headers) || (!headers.tcp && !options_.joins_udp)) {
    if (count_ > 0) emit_between(segment.frame().data(), out);
    emit_single(segment, out);
    return;
  }
  const std::size_t at = find(headers);
  if (at < count_) {
    Held& held = held_[at];
    if (follows(held, headers)) {
      join(held, headers);
      if (ends(held, headers)) emit(at, out);
      return;
    }
    emit(at, out);
  }
  if (may_be_first(headers)) {
    hold(segment, headers, out);
  } else {
    emit_single(segment, out);
  }
}

void Coalescer::hold(const Segment& segment, const FlowHeaders& headers, Output& out) {
  if (count_ == kHeldMax) emit(0, out);
  Held& held = held_[count_++];
  held.first = segment;
  held.headers = headers;
  held.segment_size = headers.payload();
  held.size = headers.size;
  held.next_sequence = headers.sequence + static_cast<std::uint32_t>(headers.payload());
  held.next_id = static_cast<std::uint16_t>(headers.id + 1);
  held.id_kind = IdKind::undecided;
  held.big = may_be_big(headers);
  held.pieces.clear();
  held.pieces.push_back(segment.frame());
}

void Coalescer::join(Held& held, const FlowHeaders& headers) {
  held.pieces.emplace_back(headers.frame + headers.payload_at, headers.payload());
  held.size += headers.payload();
  held.next_sequence += static_cast<std::uint32_t>(headers.payload());
  ++held.next_id;
  held.headers.flags |= headers.flags & static_cast<std::uint8_t>(tcp_flag::kFin | tcp_flag::kPush);
}

void Coalescer::emit(std::size_t at, Output& out) {
  Held& held = held_[at];
  if (held.pieces.size() == 1) {
    emit_single(held.first, out);
  } else {
    const FlowHeaders& joined = held.headers;
    write_lengths(joined, held.size);
    if (joined.tcp) joined.frame[joined.transport_at + tcp_field::kFlags] = Byte{joined.flags};
    VnetHeader header{.needs_checksum = true,
                      .header_size = static_cast<std::uint16_t>(held.headers.payload_at),
                      .segment_size = static_cast<std::uint16_t>(held.segment_size),
                      .checksum_start = held.first.checksum_start,
                      .checksum_offset = held.first.checksum_offset};
    header.gso = !held.headers.tcp ? Gso::udp : held.headers.v4 ? Gso::tcp_v4 : Gso::tcp_v6;
    header.ecn = held.headers.tcp && (held.headers.flags & tcp_flag::kCwr) != 0;
    out.injections.push_back({.header = header,
                              .first = out.pieces.size(),
                              .count = held.pieces.size(),
                              .size = held.size});
    out.pieces.insert(out.pieces.end(), held.pieces.begin(), held.pieces.end());
  }
  --count_;
  std::rotate(held_.begin() + static_cast<std::ptrdiff_t>(at),
              held_.begin() + static_cast<std::ptrdiff_t>(at) + 1,
              held_.begin() + static_cast<std::ptrdiff_t>(count_) + 1);
}

void Coalescer::emit_between(const Byte* macs, Output& out) {
  for (std::size_t i = 0; i < count_;) {
    if (std::memcmp(held_[i].headers.frame, macs, fields::kMacsSize) == 0) {
      emit(i, out);
    } else {
      ++i;
    }
  }
}

void Coalescer::emit_single(const Segment& segment, Output& out) {
  VnetHeader header;
  if (segment.partial_checksum) {
    header.needs_checksum = true;
    header.checksum_start = segment.checksum_start;
    header.checksum_offset = segment.checksum_offset;
  }
  const ByteView frame = segment.frame();
  out.injections.push_back(
      {.header = header, .first = out.pieces.size(), .count = 1, .size = frame.size()});
  out.pieces.push_back(frame);
}

void Coalescer::flush(Output& out) {
  while (count_ > 0)
    emit(0, out);
}

}  // namespace weft::swift
