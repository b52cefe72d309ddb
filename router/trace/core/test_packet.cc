// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/test_packet.h"

#include <algorithm>

#include "router/dataplane/packet/checksum.h"

namespace weft::trace {
namespace {

constexpr std::uint8_t kIcmp = 1, kTcp = 6, kUdp = 17, kIcmp6 = 58;
constexpr std::uint8_t kSyn = 0x02, kSynAck = 0x12, kRstAck = 0x14;
constexpr std::uint8_t kSolicitation = 135, kAdvertisement = 136;
constexpr std::uint32_t kArpOverEthernet = 0x00010800;
constexpr std::uint16_t kArpSize = 28;
constexpr std::size_t kBodyMin = 14;  // of every probe, up to its last identifying byte

std::uint32_t ip_header_size(const Probe& probe) {
  return probe.target.is_ipv4() ? 20 : 40;
}

bool is_arp(const Probe& probe) {
  return probe.kind == ProbeKind::neighbor && probe.target.is_ipv4();
}

std::uint8_t echo_request_type(const Probe& probe) {
  return probe.target.is_ipv4() ? 8 : 128;
}

// nftables reports too little of a packet for the target of neighbor discovery, but has matched it.
bool matches(const Pattern& pattern, ByteView packet) {
  return std::ranges::all_of(pattern.fields, [packet](const Pattern::Field& field) {
    if (field.offset + field.size > packet.size()) return true;
    std::uint32_t value = 0;
    for (const Byte byte : packet.subspan(field.offset, field.size))
      value = value << 8U | std::to_integer<std::uint32_t>(byte);
    return value == field.value;
  });
}

IpAddr address_at(ByteView packet, std::size_t offset, std::size_t size) {
  return IpAddr::from_wire(packet.subspan(offset, size)).value_or(IpAddr());
}

// The address that a neighbor solicitation for `target` is sent to (RFC 4291, 2.7.1).
IpAddr solicited_node(const IpAddr& target) {
  Bytes out;
  Writer(out).u64(0xff02ULL << 48U).u32(1).u32(0xff000000U | target.last_32_bits().value);
  return address_at(out, 0, out.size());
}

IpAddr destination_of(const Probe& probe, const RequestSpec& spec) {
  return probe.kind == ProbeKind::neighbor && !spec.destination_mac ? solicited_node(probe.target)
                                                                    : probe.target;
}

// Returns the offset of the checksum.
std::size_t write_transport_header(const Probe& probe, const RequestSpec& spec, Writer out) {
  switch (probe.kind) {
    case ProbeKind::neighbor:
      out.u8(kSolicitation).zeros(7).bytes(probe.target.wire());
      out.u8(1).u8(1).u48(spec.source_mac.value);
      break;
    case ProbeKind::echo:
      out.u8(echo_request_type(probe)).zeros(3).u16(spec.source.port).u16(1).u32(probe.cookie);
      out.zeros(8);
      break;
    case ProbeKind::syn:
      // With the option MSS, because some firewalls drop a SYN that lacks it.
      out.u16(spec.source.port).u16(spec.port).u32(probe.cookie).u32(0).u8(0x60).u8(kSyn);
      out.u16(0xffff).zeros(4).u8(2).u8(4).u16(1220);
      return 16;
    case ProbeKind::datagram:
      // Half a DNS header, which a server ignores.
      out.u16(spec.source.port).u16(spec.port).zeros(4);
      out.u16(static_cast<std::uint16_t>(probe.cookie)).u16(0).u16(1);
      return 6;
  }
  return 2;
}

}  // namespace

std::uint8_t protocol_of(const Probe& probe) {
  if (probe.kind == ProbeKind::syn) return kTcp;
  if (probe.kind == ProbeKind::datagram) return kUdp;
  return probe.target.is_ipv4() ? kIcmp : kIcmp6;
}

std::vector<Pattern> patterns_of(const Probe& probe) {
  const bool ipv4 = probe.target.is_ipv4();
  const std::uint32_t body = ip_header_size(probe), cookie = probe.cookie;
  const std::uint32_t address = probe.target.last_32_bits().value;
  const Pattern::Field protocol{ipv4 ? 9U : 6U, 1, protocol_of(probe)};
  if (is_arp(probe)) {
    return {{.fields = {{0, 4, kArpOverEthernet}, {6, 2, 1}, {24, 4, address}}},
            {.fields = {{0, 4, kArpOverEthernet}, {6, 2, 2}, {14, 4, address}}, .reply = true}};
  }
  switch (probe.kind) {
    case ProbeKind::neighbor:
      return {{.fields = {protocol, {body, 1, kSolicitation}, {body + 20, 4, address}}},
              {.fields = {protocol, {body, 1, kAdvertisement}, {body + 20, 4, address}},
               .reply = true}};
    case ProbeKind::syn:
      return {
          {.fields = {protocol, {body + 4, 4, cookie}, {body + 13, 1, kSyn}}},
          {.fields = {protocol, {body + 8, 4, cookie + 1}, {body + 13, 1, kSynAck}}, .reply = true},
          {.fields = {protocol, {body + 8, 4, cookie + 1}, {body + 13, 1, kRstAck}},
           .reply = true,
           .refused = true}};
    case ProbeKind::echo:
      return {{.fields = {protocol, {body, 1, echo_request_type(probe)}, {body + 8, 4, cookie}}},
              {.fields = {protocol, {body, 1, ipv4 ? 0U : 129U}, {body + 8, 4, cookie}},
               .reply = true}};
    case ProbeKind::datagram:
      break;
  }
  return {{.fields = {protocol, {body + 8, 2, cookie & 0xffffU}, {body + 12, 2, 1}}}};
}

std::optional<TestPacket> read_test_packet(const Probe& probe, ByteView packet) {
  if (packet.size() < (is_arp(probe) ? kArpSize : ip_header_size(probe) + kBodyMin))
    return std::nullopt;
  const std::vector<Pattern> patterns = patterns_of(probe);
  const auto form =
      std::ranges::find_if(patterns, [packet](const Pattern& one) { return matches(one, packet); });
  if (form == patterns.end()) return std::nullopt;
  TestPacket out{.reply = form->reply, .refused = form->refused, .size = kArpSize};
  if (is_arp(probe)) {
    out.source.ip = address_at(packet, 14, 4);
    out.destination.ip = address_at(packet, 24, 4);
    return out;
  }
  const bool ipv4 = probe.target.is_ipv4();
  if ((packet[0] >> 4U) != (ipv4 ? Byte{4} : Byte{6})) return std::nullopt;
  const std::size_t size = probe.target.wire().size(), end = ip_header_size(probe);
  out.source.ip = address_at(packet, end - 2 * size, size);
  out.destination.ip = address_at(packet, end - size, size);
  out.size = ipv4 ? load_u16(packet.subspan(2))
                  : static_cast<std::uint16_t>(load_u16(packet.subspan(4)) + end);
  const ByteView body = packet.subspan(end);
  if (probe.kind == ProbeKind::neighbor) {
    (out.reply ? out.source : out.destination).ip = probe.target;
  } else if (probe.kind == ProbeKind::echo) {
    (out.reply ? out.destination : out.source).port = load_u16(body.subspan(4));
  } else {
    out.source.port = load_u16(body);
    out.destination.port = load_u16(body.subspan(2));
  }
  if (probe.kind == ProbeKind::datagram) out.reply = (body[10] >> 7U) == Byte{1};
  return out;
}

Bytes write_request_body(const Probe& probe, const RequestSpec& spec) {
  Bytes out;
  const std::size_t checksum_at = write_transport_header(probe, spec, Writer(out));
  if (spec.size > ip_header_size(probe) + out.size()) out.resize(spec.size - ip_header_size(probe));
  const auto size = static_cast<std::uint16_t>(out.size());
  if (probe.kind == ProbeKind::datagram) store_u16(ByteSpan(out).subspan(4), size);
  packet::InternetChecksum sum;
  if (const std::uint8_t protocol = protocol_of(probe); protocol != kIcmp) {
    sum.add(spec.source.ip.wire()).add(destination_of(probe, spec).wire());
    sum.add_u16(protocol).add_u16(size);
  }
  const std::uint16_t checksum = sum.add(out).checksum();
  store_u16(ByteSpan(out).subspan(checksum_at), checksum == 0 ? 0xffff : checksum);
  return out;
}

// The hop limit is the one that neighbor discovery requires.
Bytes write_ip_header(const IpAddr& source, const IpAddr& destination, std::uint8_t protocol,
                      std::size_t body_size) {
  constexpr std::uint8_t kHopLimit = 255;
  constexpr std::uint32_t kDontFragment = 0x4000;
  Bytes out;
  Writer writer(out);
  if (destination.is_ipv4()) {
    writer.u16(0x4500).u16(static_cast<std::uint16_t>(20 + body_size)).u32(kDontFragment);
    writer.u8(kHopLimit).u8(protocol).u16(0);
  } else {
    writer.u32(0x60000000).u16(static_cast<std::uint16_t>(body_size)).u8(protocol).u8(kHopLimit);
  }
  writer.bytes(source.wire()).bytes(destination.wire());
  if (destination.is_ipv4())
    store_u16(ByteSpan(out).subspan(10), packet::InternetChecksum().add(out).checksum());
  return out;
}

Bytes write_request_frame(const Probe& probe, const RequestSpec& spec) {
  const MacAddr all{is_arp(probe) ? 0xffffffffffffU
                                  : 0x3333ff000000U | probe.target.last_32_bits().value};
  Bytes out;
  Writer writer(out);
  writer.u48(spec.destination_mac.value_or(all).value).u48(spec.source_mac.value);
  if (is_arp(probe)) {
    writer.u16(0x0806).u32(kArpOverEthernet).u8(6).u8(4).u16(1);
    writer.u48(spec.source_mac.value).bytes(spec.source.ip.wire());
    writer.u48(0).bytes(probe.target.wire());
    return out;
  }
  const Bytes body = write_request_body(probe, spec);
  writer.u16(probe.target.is_ipv4() ? 0x0800 : 0x86dd);
  writer.bytes(write_ip_header(spec.source.ip, destination_of(probe, spec), protocol_of(probe),
                               body.size()));
  writer.bytes(body);
  return out;
}

std::size_t largest_segment(const Probe& probe, ByteView reply) {
  constexpr std::size_t kTcpHeaderSize = 20, kSegmentMin = 536;
  constexpr std::uint8_t kEnd = 0, kPadding = 1, kMss = 2;
  if (probe.kind != ProbeKind::syn) return 0;
  const std::size_t headers = (probe.target.is_ipv4() ? 20 : 40) + kTcpHeaderSize;
  Reader in(reply);
  in.skip(headers);
  for (std::uint8_t kind = in.u8(); kind != kEnd; kind = in.u8()) {
    if (kind == kPadding) continue;
    const std::size_t size = in.u8();
    if (kind == kMss) {
      const std::size_t mss = in.u16();
      return in.failed() ? 0 : headers + std::max(mss, kSegmentMin);
    }
    in.skip(std::max<std::size_t>(size, 2) - 2);
  }
  return 0;
}

}  // namespace weft::trace
