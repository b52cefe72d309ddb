// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/source_check.h"

#include <algorithm>

#include "router/dataplane/packet/headers.h"

namespace weft::overlay {

namespace {

template <class Key>
const PeerName* owner_in(const std::vector<std::pair<Key, PeerName>>& owners, const Key& key) {
  const auto found = std::ranges::lower_bound(owners, key, {}, &std::pair<Key, PeerName>::first);
  return found != owners.end() && found->first == key ? &found->second : nullptr;
}

// Routers and relays send these from addresses that nobody reports.
bool is_fragmentation_needed(ByteView ipv4) {
  constexpr std::uint16_t kTypeAndCode = 0x0304;
  constexpr std::uint16_t kFragmentBits = 0x3fff;
  return ipv4[9] == Byte{packet::ip_protocol::kIcmp} && ipv4[0] == Byte{0x45} &&
         (load_u16(ipv4.subspan(6)) & kFragmentBits) == 0 &&
         ipv4.size() >= packet::kIpv4HeaderSizeMin + 2 &&
         load_u16(ipv4.subspan(packet::kIpv4HeaderSizeMin)) == kTypeAndCode;
}

// "Packet too big" likewise, and neighbor discovery, which passes as ARP does.
bool is_link_control(ByteView ipv6) {
  if (ipv6[6] != Byte{packet::ip_protocol::kIcmpV6} || ipv6.size() <= packet::kIpv6HeaderSize) {
    return false;
  }
  const Byte type = ipv6[packet::kIpv6HeaderSize];
  return type == Byte{2} || type == Byte{135} || type == Byte{136};
}

// The destination of the packet that an ICMP "unreachable" or "time exceeded" quotes.
std::optional<IpAddr> quoted_destination(ByteView ip) {
  constexpr std::size_t kIcmpHeaderSize = 8;
  constexpr std::uint16_t kFragmentBits = 0x3fff;
  const bool ipv4 = ip[0] == Byte{0x45};
  const std::size_t header = ipv4 ? packet::kIpv4HeaderSizeMin : packet::kIpv6HeaderSize;
  if (ip.size() < 2 * header + kIcmpHeaderSize) return std::nullopt;
  const Byte type = ip[header];
  const bool is_error = ipv4 ? ip[9] == Byte{packet::ip_protocol::kIcmp} &&
                                   (load_u16(ip.subspan(6)) & kFragmentBits) == 0 &&
                                   (type == Byte{3} || type == Byte{11})
                             : (ip[0] >> 4) == Byte{6} &&
                                   ip[6] == Byte{packet::ip_protocol::kIcmpV6} &&
                                   (type == Byte{1} || type == Byte{3});
  if (!is_error) return std::nullopt;
  return IpAddr::from_wire(ip.first(2 * header + kIcmpHeaderSize).last(ipv4 ? 4 : IpAddr::kSize));
}

}  // namespace

SourceCheck::SourceCheck(Config config) : config_(std::move(config)) {
  for (const auto& [address, host] : std::exchange(config_.owners, {})) {
    const ByteView octets(address.octets());
    if (address.is_ipv4()) {
      owners4_.emplace_back(address.last_32_bits().value, host);
    } else {
      owners6_.emplace_back(Key6{load_u64(octets), load_u64(octets.subspan(8))}, host);
    }
  }
  std::ranges::sort(owners4_);
  std::ranges::sort(owners6_);
  std::ranges::sort(config_.reporting);
  std::ranges::stable_sort(config_.routes, std::ranges::greater(),
                           [](const Route& route) { return route.prefix.prefix_len(); });
}

bool SourceCheck::admits(ByteView frame, PeerName host, bool proven) const {
  namespace type = packet::ether_type;
  if (frame.size() < packet::kEthernetHeaderSize) return false;
  const ByteView packet = frame.subspan(packet::kEthernetHeaderSize);
  const std::uint16_t ether = load_u16(frame.subspan(12));
  if (ether == type::kIpv4) return !config_.closed && admits_ipv4(packet, host, proven);
  if (ether == type::kIpv6) return !config_.closed && admits_ipv6(packet, host, proven);
  // A receiver strips a tag of VLAN 0, and the packet inside would have escaped the check.
  return ether != type::kVlan && ether != type::kServiceVlan;
}

std::optional<PeerName> SourceCheck::host_for(ByteView frame) const {
  const MacAddr mac = packet::destination_mac(frame);
  if (mac.multicast()) return std::nullopt;
  // A bridge's MAC address is its host's name.
  const PeerName gateway = PeerName::from_u48(mac.value);
  if (std::ranges::binary_search(config_.reporting, gateway)) return gateway;
  const ByteView ip = frame.subspan(packet::kEthernetHeaderSize);
  const std::uint16_t ether = load_u16(frame.subspan(12));
  const PeerName* owner = nullptr;
  if (ether == packet::ether_type::kIpv4 && ip.size() >= packet::kIpv4HeaderSizeMin) {
    owner = owner_in(owners4_, load_u32(ip.subspan(16)));
  } else if (ether == packet::ether_type::kIpv6 && ip.size() >= packet::kIpv6HeaderSize) {
    owner = owner_in(owners6_, Key6{load_u64(ip.subspan(24)), load_u64(ip.subspan(32))});
  }
  return owner != nullptr && owner->known() ? std::optional(*owner) : std::nullopt;
}

// Multicast is flooded, which proves no sender. The rules allow all of it or none.
bool SourceCheck::admits_ipv4(ByteView packet, PeerName host, bool proven) const {
  if (packet.size() < packet::kIpv4HeaderSizeMin) return false;
  const std::uint32_t source = load_u32(packet.subspan(12));
  const PeerName* owner = owner_in(owners4_, source);
  if (owner != nullptr && *owner == host && proven) return true;
  if ((packet[16] & Byte{0xf0}) == Byte{0xe0} || is_fragmentation_needed(packet)) return true;
  return owner == nullptr && (admits_unreported(Ipv4Addr{source}, host, proven) ||
                              (proven && is_error_from_beyond(packet, host)));
}

bool SourceCheck::admits_ipv6(ByteView packet, PeerName host, bool proven) const {
  if (packet.size() < packet::kIpv6HeaderSize) return false;
  const PeerName* owner =
      owner_in(owners6_, Key6{load_u64(packet.subspan(8)), load_u64(packet.subspan(16))});
  if (owner != nullptr && *owner == host && proven) return true;
  if (packet[24] == Byte{0xff} || is_link_control(packet)) return true;
  const IpAddr source = *IpAddr::from_wire(packet.subspan(8, IpAddr::kSize));
  // A program with one socket for both families would take ::ffff:a.b.c.d for that IPv4 address.
  return owner == nullptr && !source.is_ipv4() &&
         (admits_unreported(source, host, proven) ||
          (proven && is_error_from_beyond(packet, host)));
}

// A router between a gateway and its prefix may have any address.
bool SourceCheck::is_error_from_beyond(ByteView packet, PeerName host) const {
  const auto quoted = quoted_destination(packet);
  return quoted && std::ranges::binary_search(config_.reporting, host) &&
         admits_unreported(*quoted, host, true);
}

bool SourceCheck::admits_unreported(const IpAddr& source, PeerName host, bool proven) const {
  const auto holds = [&](const IpNet& net) {
    return net.contains(source);
  };
  const auto route = std::ranges::find_if(config_.routes, holds, &Route::prefix);
  if (route != config_.routes.end() && std::ranges::none_of(config_.range, holds)) {
    if (proven && std::ranges::count(route->gateways, host) != 0) return true;
    if (route->prefix.prefix_len() != 0) return false;
  }
  return !std::ranges::binary_search(config_.reporting, host);
}

}  // namespace weft::overlay
