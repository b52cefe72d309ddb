// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/source_check.h"

#include <algorithm>

#include "router/dataplane/packet/headers.h"

namespace weft::overlay {

namespace {

std::pair<std::uint64_t, std::uint64_t> halves_of(ByteView ipv6_address) {
  return {load_u64(ipv6_address), load_u64(ipv6_address.subspan(8))};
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

// Likewise.
bool is_packet_too_big(ByteView ipv6) {
  return ipv6[6] == Byte{packet::ip_protocol::kIcmpV6} && ipv6.size() > packet::kIpv6HeaderSize &&
         ipv6[packet::kIpv6HeaderSize] == Byte{2};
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
  for (std::uint32_t i = 0; i < config_.owners.size(); ++i) {
    const IpAddr& address = config_.owners[i].address;
    if (address.is_ipv4()) {
      owners4_.emplace_back(address.last_32_bits().value, i);
    } else {
      owners6_.emplace_back(halves_of(address.octets()), i);
    }
  }
  std::ranges::sort(config_.stations);
  for (const auto& [mac, host] : config_.stations) {
    if (host == config_.us) local_.push_back(mac);
  }
  std::ranges::sort(owners4_);
  std::ranges::sort(owners6_);
  std::ranges::sort(config_.reporting);
  std::ranges::stable_sort(config_.routes, std::ranges::greater(),
                           [](const Route& route) { return route.prefix.prefix_len(); });
}

template <class Key>
const SourceCheck::Owner* SourceCheck::find(const Index<Key>& index, const Key& key) const {
  const auto found = std::ranges::lower_bound(index, key, {}, &Index<Key>::value_type::first);
  return found != index.end() && found->first == key ? &config_.owners[found->second] : nullptr;
}

const SourceCheck::Owner* SourceCheck::owner_of(const IpAddr& address) const {
  return address.is_ipv4() ? find(owners4_, address.last_32_bits().value)
                           : find(owners6_, halves_of(address.octets()));
}

bool SourceCheck::is_local(MacAddr mac) const {
  return std::ranges::binary_search(local_, mac);
}

bool SourceCheck::is_barred(PeerName host, const IpAddr& address) const {
  if (const Owner* owner = owner_of(address)) return owner->host != host;
  const auto floating = config_.floating.find(address);
  return floating != config_.floating.end() && std::ranges::count(floating->second, host) == 0;
}

bool SourceCheck::admits(ByteView frame, PeerName host, bool proven) const {
  namespace type = packet::ether_type;
  if (frame.size() < packet::kEthernetHeaderSize) return false;
  // The bridge would learn that its own container is behind the overlay, and stop delivering to it.
  if (is_local(packet::source_mac(frame))) return false;
  const ByteView packet = frame.subspan(packet::kEthernetHeaderSize);
  const std::uint16_t ether = load_u16(frame.subspan(12));
  if (ether == type::kIpv4) return !config_.closed && admits_ipv4(packet, host, proven);
  if (ether == type::kIpv6 && config_.closed) return false;
  const AddressClaim claim = parse_address_claim(frame);
  if (claim.kind != AddressClaim::Kind::none) return admits_claim(claim, host, proven);
  if (ether == type::kIpv6) return admits_ipv6(packet, host, proven);
  // A receiver strips a tag of VLAN 0, and the packet inside would have escaped the check.
  return ether != type::kVlan && ether != type::kServiceVlan;
}

// Broadcasts that cross a relay prove no sender, so they must agree with the owner's report.
bool SourceCheck::admits_claim(const AddressClaim& claim, PeerName host, bool proven) const {
  if (claim.kind == AddressClaim::Kind::opaque || is_barred(host, claim.address)) return false;
  const Owner* owner = owner_of(claim.address);
  return proven || owner == nullptr || owner->mac == MacAddr() || owner->mac == claim.mac;
}

// Multicast is flooded, which proves no sender. The rules allow all of it or none.
bool SourceCheck::admits_ipv4(ByteView packet, PeerName host, bool proven) const {
  if (packet.size() < packet::kIpv4HeaderSizeMin) return false;
  const std::uint32_t source = load_u32(packet.subspan(12));
  const Owner* owner = find(owners4_, source);
  if (owner != nullptr && owner->host == host && proven) return true;
  if (is_shut_out(host)) return false;
  if ((packet[16] & Byte{0xf0}) == Byte{0xe0} || is_fragmentation_needed(packet)) return true;
  return owner == nullptr && (admits_unreported(Ipv4Addr{source}, host, proven) ||
                              (proven && is_error_from_beyond(packet, host)));
}

bool SourceCheck::admits_ipv6(ByteView packet, PeerName host, bool proven) const {
  if (packet.size() < packet::kIpv6HeaderSize) return false;
  const Owner* owner = find(owners6_, halves_of(packet.subspan(8)));
  if (owner != nullptr && owner->host == host && proven) return true;
  if (is_shut_out(host)) return false;
  if (packet[24] == Byte{0xff} || is_packet_too_big(packet)) return true;
  const IpAddr source = *IpAddr::from_wire(packet.subspan(8, IpAddr::kSize));
  // A program with one socket for both families would take ::ffff:a.b.c.d for that IPv4 address.
  return owner == nullptr && !source.is_ipv4() &&
         (admits_unreported(source, host, proven) ||
          (proven && is_error_from_beyond(packet, host)));
}

// A router between a gateway and its prefix may have any address.
bool SourceCheck::is_error_from_beyond(ByteView packet, PeerName host) const {
  const auto quoted = quoted_destination(packet);
  return quoted && reports(host) && admits_unreported(*quoted, host, true);
}

bool SourceCheck::admits_unreported(const IpAddr& source, PeerName host, bool proven) const {
  if (config_.floating.contains(source)) return proven && !is_barred(host, source);
  const auto holds = [&](const IpNet& net) {
    return net.contains(source);
  };
  const auto route = std::ranges::find_if(config_.routes, holds, &Route::prefix);
  if (route != config_.routes.end() && !in_range(source)) {
    if (proven && std::ranges::count(route->gateways, host) != 0) return true;
    if (route->prefix.prefix_len() != 0) return false;
  }
  return !reports(host);
}

std::optional<PeerName> SourceCheck::host_for(ByteView frame,
                                              std::optional<PeerName> learnt) const {
  const auto address = addressee_of(frame);
  const MacAddr mac = packet::destination_mac(frame);
  if (const Owner* owner = address ? owner_of(*address) : nullptr) {
    if (config_.routes.empty() || in_range(*address)) return owner->host;
    // Routes are signed, so no report takes a packet that the kernel has routed to a gateway.
    const PeerName gateway = gateway_for(*address, mac, std::nullopt).value_or(PeerName());
    return gateway.known() ? gateway : owner->host;
  }
  if (!address || address->multicast()) return host_with(mac, learnt);
  if (const auto floating = config_.floating.find(*address); floating != config_.floating.end()) {
    return holder_among(floating->second, mac, learnt);
  }
  // A new container asks for its neighbors before its host's report has arrived.
  if (mac.multicast() || parse_address_claim(frame).kind != AddressClaim::Kind::none) {
    return host_with(mac, learnt);
  }
  if (!in_range(*address)) {
    if (const auto gateway = gateway_for(*address, mac, learnt)) return gateway;
  } else if (config_.strict && config_.exempt.empty()) {
    // No host could answer. Its owner's report may be missing only because weaver has just started.
    return PeerName();
  }
  return host_with(mac, learnt);
}

// Any member can move an entry of the MAC table, so reports come first.
PeerName SourceCheck::holder_among(std::span<const PeerName> hosts, MacAddr mac,
                                   std::optional<PeerName> learnt) const {
  const auto holder = std::ranges::find_if(hosts, [&](PeerName host) {
    return mac == MacAddr::of(host) ||
           std::ranges::binary_search(config_.stations, Station{mac, host});
  });
  if (holder != hosts.end()) return *holder;
  return learnt && std::ranges::count(hosts, *learnt) != 0 ? *learnt : PeerName();
}

// The kernel has chosen among the routes, and the MAC address shows its choice.
std::optional<PeerName> SourceCheck::gateway_for(const IpAddr& address, MacAddr mac,
                                                 std::optional<PeerName> learnt) const {
  const PeerName named = PeerName::from_u48(mac.value);
  const std::optional<PeerName> chosen = reports(named) ? named : learnt;
  bool is_routed = false;
  for (const Route& route : config_.routes) {
    if (!route.prefix.contains(address)) continue;
    if (chosen && std::ranges::count(route.gateways, *chosen) != 0) return chosen;
    is_routed = is_routed || route.prefix.prefix_len() != 0;
  }
  return is_routed ? std::optional(PeerName()) : std::nullopt;
}

std::optional<PeerName> SourceCheck::host_with(MacAddr mac, std::optional<PeerName> learnt) const {
  if (mac.multicast()) return std::nullopt;
  if (is_local(mac)) return config_.us;
  // A bridge's MAC address is its host's name.
  if (const PeerName named = PeerName::from_u48(mac.value); reports(named)) return named;
  const auto [first, last] =
      std::equal_range(config_.stations.begin(), config_.stations.end(), Station{mac, {}},
                       [](const Station& a, const Station& b) { return a.first < b.first; });
  if (first == last) return learnt;
  // If several hosts report it, a flood still brings neighbor discovery to the right one.
  return last - first == 1 ? std::optional(first->second) : std::nullopt;
}

bool SourceCheck::reports(PeerName host) const {
  return std::ranges::binary_search(config_.reporting, host);
}

bool SourceCheck::is_shut_out(PeerName host) const {
  return config_.strict && !reports(host) && !config_.exempt.contains(host);
}

bool SourceCheck::in_range(const IpAddr& address) const {
  return std::ranges::any_of(config_.range,
                             [&](const IpNet& net) { return net.contains(address); });
}

}  // namespace weft::overlay
