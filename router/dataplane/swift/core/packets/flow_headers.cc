// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/packets/internal/flow_headers.h"

#include <cstring>

#include "router/dataplane/packet/headers.h"
#include "router/dataplane/swift/core/packets/big_tcp.h"
#include "router/dataplane/swift/core/packets/internal/fields.h"

namespace weft::swift {
namespace {

using packet::ether_type::kIpv4;
using packet::ether_type::kIpv6;
using packet::ether_type::kServiceVlan;
using packet::ether_type::kVlan;

constexpr std::size_t kVlanTagSize = 4;
constexpr std::size_t kIpv4Size = packet::kIpv4HeaderSizeMin;
constexpr std::size_t kIpv6Size = packet::kIpv6HeaderSize;

// True if both headers have the same `size` bytes at `offset`.
bool same(const Byte* a, const Byte* b, std::size_t offset, std::size_t size) {
  return std::memcmp(a + offset, b + offset, size) == 0;
}

// For sizes that are not constants. A call of memcmp would cost more than these few words.
bool same_words(const Byte* a, const Byte* b, std::size_t begin, std::size_t end) {
  for (std::size_t at = begin; at < end; at += 4) {
    if (!same(a, b, at, 4)) return false;
  }
  return true;
}

bool parse_ipv4(FlowHeaders& h, std::size_t at) {
  const Byte* header = h.frame + at;
  constexpr std::uint8_t kVersion4WithoutOptions = 0x45;
  if (fields::u8(header) != kVersion4WithoutOptions) return false;
  if (fields::u16(header + ipv4_field::kTotalLength) != h.size - at) return false;
  constexpr std::uint16_t kAllButDf = 0xbfff;
  if ((fields::u16(header + ipv4_field::kFragment) & kAllButDf) != 0) return false;
  // Joining writes a new header checksum, which must not hide a broken one.
  if (fields::folded(fields::sum_of(header, kIpv4Size)) != 0xffff) return false;
  h.v4 = true;
  h.tcp = fields::u8(header + ipv4_field::kProtocol) == packet::ip_protocol::kTcp;
  if (!h.tcp && fields::u8(header + ipv4_field::kProtocol) != packet::ip_protocol::kUdp) {
    return false;
  }
  h.id = fields::u16(header + ipv4_field::kId);
  h.network_at = at;
  return h.transport_at == at + kIpv4Size;
}

bool parse_ipv6(FlowHeaders& h, std::size_t at) {
  const Byte* header = h.frame + at;
  if (fields::u8(header) >> 4 != 6) return false;
  if (fields::u16(header + ipv6_field::kPayloadLength) + kIpv6Size != h.size - at) return false;
  h.tcp = fields::u8(header + ipv6_field::kNextHeader) == packet::ip_protocol::kTcp;
  if (!h.tcp && fields::u8(header + ipv6_field::kNextHeader) != packet::ip_protocol::kUdp) {
    return false;
  }
  h.network_at = at;
  return h.transport_at == at + kIpv6Size;
}

// Accepts IPv4 without options or IPv6 without extension headers, not a fragment, without trailing
// bytes; at most two VLAN tags before it.
bool parse_network(FlowHeaders& h) {
  std::size_t at = fields::kMacsSize;
  if (h.size < at + 2) return false;
  std::uint16_t type = fields::u16(h.frame + at);
  for (std::size_t tags = 0; tags < packet::kVlanTagsMax; ++tags) {
    if (type != kVlan && type != kServiceVlan) break;
    at += kVlanTagSize;
    if (h.size < at + 2) return false;
    type = fields::u16(h.frame + at);
  }
  at += 2;
  if (type == kIpv4 && h.size >= at + kIpv4Size) return parse_ipv4(h, at);
  return type == kIpv6 && h.size >= at + kIpv6Size && parse_ipv6(h, at);
}

bool parse_transport(const Segment& segment, FlowHeaders& h) {
  const Byte* header = h.frame + h.transport_at;
  const std::size_t room = h.size - h.transport_at;
  if (!h.tcp) {
    h.payload_at = h.transport_at + packet::kUdpHeaderSize;
    return segment.checksum_offset == udp_field::kChecksum && room >= packet::kUdpHeaderSize &&
           fields::u16(header + udp_field::kLength) == room;
  }
  if (segment.checksum_offset != tcp_field::kChecksum || room < packet::kTcpHeaderSizeMin) {
    return false;
  }
  const std::size_t size = std::size_t{fields::u8(header + tcp_field::kDataOffset)} / 16 * 4;
  if (size < packet::kTcpHeaderSizeMin || size > room) return false;
  h.payload_at = h.transport_at + size;
  h.sequence = fields::u32(header + tcp_field::kSequence);
  h.flags = fields::u8(header + tcp_field::kFlags);
  return true;
}

bool tcp_headers_match(const FlowHeaders& first, const FlowHeaders& next) {
  const Byte* a = first.frame + first.transport_at;
  const Byte* b = next.frame + first.transport_at;
  constexpr auto kMayDiffer =
      static_cast<std::uint8_t>(tcp_flag::kFin | tcp_flag::kPush | tcp_flag::kCwr);
  return same(a, b, tcp_field::kAcknowledgement, 4) && same(a, b, tcp_field::kDataOffset, 1) &&
         ((first.flags ^ next.flags) & ~kMayDiffer) == 0 && same(a, b, tcp_field::kWindow, 2) &&
         same(a, b, tcp_field::kUrgentPointer, 2) &&
         same_words(a, b, packet::kTcpHeaderSizeMin, first.payload_at - first.transport_at);
}

}  // namespace

bool parse_flow_headers(const Segment& segment, FlowHeaders& headers) {
  if (!segment.partial_checksum) return false;
  const ByteSpan frame = segment.frame();
  headers.frame = frame.data();
  headers.size = frame.size();
  headers.transport_at = segment.checksum_start;
  return parse_network(headers) && parse_transport(segment, headers);
}

bool same_flow(const FlowHeaders& a, const FlowHeaders& b) {
  if (a.transport_at != b.transport_at || a.v4 != b.v4 || a.tcp != b.tcp) return false;
  const std::size_t addresses = a.v4 ? 8 : 32;
  constexpr std::size_t kPorts = 4;
  // The last EtherType is that of the family.
  return same_words(a.frame, b.frame, a.transport_at - addresses, a.transport_at + kPorts) &&
         same_words(a.frame, b.frame, 0, a.network_at - 2);
}

bool headers_match(const FlowHeaders& first, const FlowHeaders& next) {
  if (first.payload_at != next.payload_at) return false;
  const Byte* a = first.frame + first.network_at;
  const Byte* b = next.frame + first.network_at;
  if (first.v4) {
    // Flags, offset and TTL stand side by side.
    if (!same(a, b, ipv4_field::kTos, 1) || !same(a, b, ipv4_field::kFragment, 3)) return false;
  } else {
    // Version, traffic class and flow label.
    if (!same(a, b, 0, 4) || !same(a, b, ipv6_field::kHopLimit, 1)) return false;
  }
  return !first.tcp || tcp_headers_match(first, next);
}

void write_lengths(const FlowHeaders& headers, std::size_t size) {
  const auto length_field = [](std::size_t length) {
    return static_cast<std::uint16_t>(length > kIpPacketMax ? 0 : length);
  };
  Byte* network = headers.frame + headers.network_at;
  Byte* transport = headers.frame + headers.transport_at;
  const std::size_t transport_size = size - headers.transport_at;
  auto pseudo = static_cast<std::uint32_t>(transport_size);
  if (headers.v4) {
    fields::put_u16(network + ipv4_field::kTotalLength, length_field(size - headers.network_at));
    fields::put_u16(network + ipv4_field::kChecksum, 0);
    fields::put_u16(
        network + ipv4_field::kChecksum,
        static_cast<std::uint16_t>(~fields::folded(fields::sum_of(network, kIpv4Size))));
    pseudo += fields::sum_of(network + ipv4_field::kAddresses, 8);
  } else {
    fields::put_u16(network + ipv6_field::kPayloadLength, length_field(transport_size));
    pseudo += fields::sum_of(network + ipv6_field::kAddresses, 32);
  }
  if (!headers.tcp) fields::put_u16(transport + udp_field::kLength, length_field(transport_size));
  pseudo += headers.tcp ? packet::ip_protocol::kTcp : packet::ip_protocol::kUdp;
  fields::put_u16(transport + (headers.tcp ? tcp_field::kChecksum : udp_field::kChecksum),
                  fields::folded(pseudo));
}

}  // namespace weft::swift
