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
constexpr Byte kSolicitation{135};
constexpr Byte kAdvertisement{136};
constexpr std::size_t kNextHeaderAt = 20;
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

}  // namespace weft::overlay
