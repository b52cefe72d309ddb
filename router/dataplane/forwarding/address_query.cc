// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/address_query.h"

#include "router/dataplane/packet/headers.h"

namespace weft::overlay {
namespace {

// Offsets count from the start of the frame, and all fields are big endian.
//     14 | hardware type 2 | protocol 2 | lengths 2 | operation 2 |
//     22 | sender MAC 6 | sender address 4 | target MAC 6 | target address 4 |
constexpr std::uint16_t kArpType = 0x0806;
constexpr std::uint64_t kArpRequest = 0x0001'0800'0604'0001;
constexpr std::uint64_t kArpReply = 0x0001'0800'0604'0002;
constexpr std::size_t kArpSenderAt = 28;
constexpr std::size_t kArpTargetAt = 38;
constexpr std::size_t kArpSize = 42;

//     14 | IPv6 header 40 | type 1 | code 1 | checksum 2 | flags 4 | target address 16 | options
constexpr Byte kRouterSolicitation{133};
constexpr Byte kRouterAdvertisement{134};
constexpr Byte kSolicitation{135};
constexpr Byte kAdvertisement{136};
constexpr Byte kRedirect{137};
constexpr std::size_t kNextHeaderAt = 20;
constexpr std::size_t kHopLimitAt = 21;
constexpr std::size_t kDiscoverySenderAt = 22;
constexpr std::size_t kDiscoveryTypeAt = 54;
constexpr std::size_t kDiscoveryTargetAt = 62;
constexpr std::size_t kDiscoverySizeMin = 78;

bool is_arp(ByteView frame, std::uint64_t header) {
  return frame.size() >= kArpSize && load_u16(frame.subspan(12)) == kArpType &&
         load_u64(frame.subspan(packet::kEthernetHeaderSize)) == header;
}

bool is_discovery(ByteView frame, Byte type) {
  return frame.size() >= kDiscoverySizeMin &&
         load_u16(frame.subspan(12)) == packet::ether_type::kIpv6 &&
         frame[kNextHeaderAt] == Byte{packet::ip_protocol::kIcmpV6} &&
         frame[kDiscoveryTypeAt] == type;
}

IpAddr ipv4_at(ByteView frame, std::size_t at) {
  return Ipv4Addr{load_u32(frame.subspan(at))};
}

IpAddr ipv6_at(ByteView frame, std::size_t at) {
  return *IpAddr::from_wire(frame.subspan(at, IpAddr::kSize));
}

constexpr AddressClaim kOpaqueClaim{.kind = AddressClaim::Kind::opaque};

// Linux accepts more than one hardware type, and learns from requests as well as from replies.
AddressClaim arp_claim(ByteView frame) {
  constexpr std::uint32_t kProtocolAndLengths = 0x0800'0604;
  constexpr std::size_t kProtocolAt = 16, kSenderMacAt = 22;
  if (frame.size() < kArpSize || load_u32(frame.subspan(kProtocolAt)) != kProtocolAndLengths) {
    return kOpaqueClaim;
  }
  return {.kind = AddressClaim::Kind::plain,
          .address = ipv4_at(frame, kArpSenderAt),
          .mac = {packet::load_u48(frame.subspan(kSenderMacAt))}};
}

bool is_extension_header(std::uint8_t protocol) {
  constexpr std::uint8_t kHopByHop = 0, kRouting = 43, kFragment = 44, kDestination = 60;
  return protocol == kHopByHop || protocol == kRouting || protocol == kFragment ||
         protocol == kDestination;
}

bool is_discovery_type(Byte type) {
  return type >= kRouterSolicitation && type <= kRedirect;
}

// For a packet with extension headers; compare RFC 7113.
bool may_hide_discovery(ByteView frame) {
  const auto layers = packet::parse_layers(frame);
  if (!layers || layers->network != packet::Network::ipv6) return true;
  if (layers->fragment_offset != 0) return false;
  if (layers->protocol != packet::ip_protocol::kIcmpV6)
    return is_extension_header(layers->protocol);
  return layers->transport_at >= layers->end || is_discovery_type(frame[layers->transport_at]);
}

// | type 1 | length in units of 8 bytes 1 | value |. Receivers use the first option of a type.
std::optional<MacAddr> link_address_option(ByteView options, Byte type) {
  constexpr std::size_t kUnit = 8;
  while (options.size() >= kUnit) {
    if (options[0] == type) return MacAddr{packet::load_u48(options.subspan(2))};
    const std::size_t size = kUnit * std::to_integer<std::size_t>(options[1]);
    if (size == 0 || size > options.size()) break;
    options = options.subspan(size);
  }
  return std::nullopt;
}

AddressClaim discovery_claim(ByteView frame) {
  constexpr Byte kSourceOption{1}, kTargetOption{2};
  // Receivers ignore neighbor discovery with any other hop limit.
  if (frame.size() <= kDiscoveryTypeAt || frame[kHopLimitAt] != Byte{255}) return {};
  const auto protocol = std::to_integer<std::uint8_t>(frame[kNextHeaderAt]);
  if (is_extension_header(protocol) && may_hide_discovery(frame)) return kOpaqueClaim;
  const Byte type = frame[kDiscoveryTypeAt];
  if (protocol != packet::ip_protocol::kIcmpV6 || !is_discovery_type(type)) return {};
  const std::size_t options_at =
      type == kRouterSolicitation ? kDiscoveryTargetAt : kDiscoverySizeMin;
  if (type == kRouterAdvertisement || type == kRedirect || frame.size() < options_at) {
    return kOpaqueClaim;
  }
  const bool of_target = type == kAdvertisement;
  const auto mac =
      link_address_option(frame.subspan(options_at), of_target ? kTargetOption : kSourceOption);
  return {.kind = AddressClaim::Kind::plain,
          .address = ipv6_at(frame, of_target ? kDiscoveryTargetAt : kDiscoverySenderAt),
          .mac = mac.value_or(packet::source_mac(frame))};
}

}  // namespace

std::optional<AddressRequest> parse_address_request(ByteView frame) {
  const bool arp = is_arp(frame, kArpRequest);
  if (!arp && !is_discovery(frame, kSolicitation)) return std::nullopt;
  if (frame.size() > AddressRequest::kSizeMax || !packet::destination_mac(frame).multicast()) {
    return std::nullopt;
  }
  const IpAddr sender = arp ? ipv4_at(frame, kArpSenderAt) : ipv6_at(frame, kDiscoverySenderAt);
  const IpAddr target = arp ? ipv4_at(frame, kArpTargetAt) : ipv6_at(frame, kDiscoveryTargetAt);
  if (sender.any() || sender == target) return std::nullopt;
  return AddressRequest{.query = {.requester = packet::source_mac(frame), .target = target},
                        .sender = sender};
}

std::optional<AddressQuery> parse_address_reply(ByteView frame) {
  const bool arp = is_arp(frame, kArpReply);
  if (!arp && !is_discovery(frame, kAdvertisement)) return std::nullopt;
  const MacAddr requester = packet::destination_mac(frame);
  if (requester.multicast()) return std::nullopt;
  return AddressQuery{
      .requester = requester,
      .target = arp ? ipv4_at(frame, kArpSenderAt) : ipv6_at(frame, kDiscoveryTargetAt)};
}

AddressClaim parse_address_claim(ByteView frame) {
  if (frame.size() < packet::kEthernetHeaderSize) return {};
  const std::uint16_t type = load_u16(frame.subspan(12));
  if (type == kArpType) return arp_claim(frame);
  return type == packet::ether_type::kIpv6 ? discovery_claim(frame) : AddressClaim();
}

std::optional<IpAddr> addressee_of(ByteView frame) {
  constexpr std::size_t kIpv4At = 30, kIpv6At = 38;
  if (frame.size() < packet::kEthernetHeaderSize + packet::kIpv4HeaderSizeMin) return std::nullopt;
  const std::uint16_t type = load_u16(frame.subspan(12));
  if (type == packet::ether_type::kIpv4) return ipv4_at(frame, kIpv4At);
  if (type == packet::ether_type::kIpv6 && frame.size() >= kIpv6At + IpAddr::kSize) {
    return ipv6_at(frame, kIpv6At);
  }
  if (type == kArpType && frame.size() >= kArpSize && !packet::destination_mac(frame).multicast()) {
    return ipv4_at(frame, kArpTargetAt);
  }
  return std::nullopt;
}

}  // namespace weft::overlay
