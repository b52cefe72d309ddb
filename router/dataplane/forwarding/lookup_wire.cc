// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/lookup_wire.h"

#include <algorithm>

#include "router/dataplane/forwarding/address_query.h"
#include "router/dataplane/packet/checksum.h"

namespace weft::overlay {
namespace {

// Offsets count from the start of the frame. The skip count is 0 in a request and 8 in a reply.
//     12 | 9000 | skip count 1 | 00 | 0200 | requester's MAC 6 | 0100 | serial 2 | "weft" | zeros
constexpr std::uint16_t kLoopbackType = 0x9000;
constexpr std::size_t kBothMacsSize = 12;
constexpr std::size_t kSkipCountAt = 14;
constexpr std::size_t kLoopbackTagAt = 28;
constexpr std::uint32_t kLoopbackTag = 0x77656674;
constexpr Byte kReplySkipCount{8};

// Without a sender's address, it changes no neighbor cache.
void append_arp_probe(MacAddr requester, const IpAddr& target, Bytes& out) {
  Writer writer(out);
  writer.u16(0x0806).u16(1).u16(packet::ether_type::kIpv4).u8(6).u8(4).u16(1);
  writer.u48(requester.value).u32(0).u48(0).bytes(target.wire());
}

// Likewise without a link-layer address, because the packet's source may be behind a router.
void append_solicitation(ByteView source, const IpAddr& target, Bytes& out) {
  constexpr std::uint8_t kType = 135, kHopLimit = 255;
  constexpr std::uint16_t kLength = 24;
  Writer writer(out);
  writer.u16(packet::ether_type::kIpv6).u32(0x60000000).u16(kLength);
  writer.u8(packet::ip_protocol::kIcmpV6).u8(kHopLimit).bytes(source).bytes(target.octets());
  writer.u8(kType).zeros(7).bytes(target.octets());
  if (const auto layers = packet::parse_layers(out)) packet::recompute_checksum(out, *layers);
}

}  // namespace

Loopback loopback_kind(ByteView frame) {
  if (frame.size() != packet::kEthernetFrameSizeMin ||
      load_u16(frame.subspan(kBothMacsSize)) != kLoopbackType ||
      load_u32(frame.subspan(kLoopbackTagAt)) != kLoopbackTag) {
    return Loopback::none;
  }
  return frame[kSkipCountAt] == Byte{0} ? Loopback::request : Loopback::reply;
}

void write_loopback_reply(ByteView request, packet::IcmpFrame& out) {
  const ByteSpan reply(out.bytes);
  std::ranges::copy(request, reply.begin());
  packet::store_u48(reply, packet::source_mac(request).value);
  packet::store_u48(reply.subspan(kBothMacsSize / 2), packet::destination_mac(request).value);
  reply[kSkipCountAt] = kReplySkipCount;
  out.size = request.size();
}

void write_loopback_request(ByteView waiting, std::uint16_t serial, Bytes& out) {
  constexpr std::uint16_t kForward = 0x0200, kReply = 0x0100;
  out.clear();
  Writer writer(out);
  writer.bytes(waiting.first(kBothMacsSize)).u16(kLoopbackType).u16(0);
  writer.u16(kForward).u48(packet::source_mac(waiting).value);
  writer.u16(kReply).u16(serial).u32(kLoopbackTag);
  out.resize(packet::kEthernetFrameSizeMin);
}

bool write_neighbor_probe(ByteView waiting, std::uint16_t serial, Bytes& out) {
  constexpr std::size_t kIpv6SourceAt = 22;
  const auto target = addressee_of(waiting);
  if (!target) return false;
  out.clear();
  append(out, waiting.first(kBothMacsSize));
  if (target->is_ipv4()) {
    append_arp_probe(packet::source_mac(waiting), *target, out);
  } else {
    append_solicitation(waiting.subspan(kIpv6SourceAt, IpAddr::kSize), *target, out);
  }
  Writer(out).u16(serial);
  return true;
}

}  // namespace weft::overlay
