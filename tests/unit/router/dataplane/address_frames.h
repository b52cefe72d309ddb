// SPDX-License-Identifier: Apache-2.0
// ARP and neighbor discovery frames for tests. Host n has the MAC mac(n), and owns 10.32.n.0/24.
#pragma once

#include "router/dataplane/forwarding/address_owners.h"
#include "tests/unit/router/dataplane/frames.h"

namespace weft::test {

inline IpAddr ipv4_on(std::uint32_t host, std::uint32_t last = 1) {
  return Ipv4Addr{0x0a200000U + (host << 8) + last};
}

inline AddressMapping dual_stack() {
  return *AddressMapping::both(*IpNet::parse("fd10:32::/64"));
}

inline IpAddr ipv6_on(std::uint32_t host) {
  return dual_stack().in(Family::ipv6, ipv4_on(host).last_32_bits());
}

inline PeerName owner_name(std::uint64_t host) {
  return PeerName::from_u48(0x7a0000000000U + host);
}

inline overlay::AddressOwners shares_of(std::uint32_t hosts) {
  overlay::AddressOwners owners{.mapping = dual_stack()};
  for (std::uint32_t host = 1; host <= hosts; ++host) {
    const IpRange range{ipv4_on(host, 0).last_32_bits(), ipv4_on(host + 1, 0).last_32_bits()};
    owners.shares.push_back({.range = range, .owner = owner_name(host)});
  }
  return owners;
}

struct Resolution {
  MacAddr to;
  MacAddr from;
  bool reply = false;
  IpAddr sender;
  IpAddr target;
};

inline Bytes resolution_frame(const Resolution& r) {
  Bytes body;
  Writer w(body);
  if (r.sender.is_ipv4()) {
    w.u16(1).u16(0x0800).u8(6).u8(4).u16(r.reply ? 2 : 1);
    w.u48(r.from.value).u32(r.sender.last_32_bits().value);
    w.u48(r.reply ? r.to.value : 0).u32(r.target.last_32_bits().value);
    return ethernet(r.to, r.from, 0x0806, body);
  }
  w.u32(0x60000000).u16(32).u8(packet::ip_protocol::kIcmpV6).u8(255);
  w.bytes(r.sender.octets()).bytes(r.target.octets());
  w.u8(r.reply ? 136 : 135).u8(0).u16(0).u32(0).bytes((r.reply ? r.sender : r.target).octets());
  w.u8(r.reply ? 2 : 1).u8(1).u48(r.from.value);
  return ethernet(r.to, r.from, packet::ether_type::kIpv6, body);
}

inline Bytes who_has(const IpAddr& target, const IpAddr& sender, MacAddr from) {
  const MacAddr to = sender.is_ipv4() ? kBroadcast : MacAddr{0x3333ff000001U};
  return resolution_frame({.to = to, .from = from, .sender = sender, .target = target});
}

inline Bytes is_at(const IpAddr& address, MacAddr from, const IpAddr& requester, MacAddr to) {
  return resolution_frame(
      {.to = to, .from = from, .reply = true, .sender = address, .target = requester});
}

}  // namespace weft::test
