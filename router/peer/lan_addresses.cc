// SPDX-License-Identifier: Apache-2.0
#include "router/peer/lan_addresses.h"

#include <algorithm>

#include "base/private_address.h"
#include "gossip/node.h"
#include "gossip/trust/report_fields.h"

namespace weft::peer {
namespace {

constexpr std::size_t kLanAddressesMax = 4;

// Those of a peer's addresses that may be on our LAN.
std::vector<gossip::LanNeighbor> match_lan(const LanAddresses& own, const LanSubnets& subnets,
                                           const LanAddresses& theirs) {
  std::vector<gossip::LanNeighbor> found;
  for (const LanAddress& one : theirs) {
    if (own.contains(one)) continue;
    const IpAddr& address = one.inside.ip;
    const bool same_nat = std::ranges::count(own, one.outside, &LanAddress::outside) != 0;
    const bool attached =
        std::ranges::any_of(subnets, [&](const IpNet& net) { return net.contains(address); });
    if (same_nat || (attached && std::ranges::count(subnets, address, &IpNet::addr) == 0)) {
      found.push_back({.outside = one.outside, .inside = one.inside, .same_nat = same_nat});
    }
  }
  return found;
}

}  // namespace

Bytes write(const LanAddresses& addresses) {
  Bytes bytes;
  Writer out(bytes);
  for (const LanAddress& one : addresses) {
    for (const IpAddr& address : {one.outside, one.inside.ip})
      out.u8(static_cast<std::uint8_t>(address.wire().size())).bytes(address.wire());
    out.u16(one.inside.port);
  }
  return bytes;
}

LanAddresses parse_lan_addresses(ByteView in) {
  LanAddresses out;
  Reader reader(in);
  for (std::size_t i = 0; i < kLanAddressesMax; ++i) {
    const auto outside = IpAddr::from_wire(reader.take(reader.u8()));
    const auto inside = IpAddr::from_wire(reader.take(reader.u8()));
    const std::uint16_t port = reader.u16();
    if (outside && inside && port != 0) out.insert({*outside, {*inside, port}});
  }
  return out;
}

LanAddresses own_lan_addresses(const gossip::Node& node, const LanSubnets& subnets) {
  LanAddresses out;
  for (const gossip::Node::Neighbor& neighbor : node.neighbors()) {
    const auto* seen = node.topology().connection(neighbor.peer, node.name());
    const auto outside = seen == nullptr ? std::nullopt : seen->remote_address.endpoint();
    if (!outside || neighbor.local.ip.loopback()) continue;
    if (outside->ip != neighbor.local.ip) {
      out.insert({outside->ip, neighbor.local});
    } else if (!is_private_address(outside->ip)) {
      // The public address is its own, so a private network is on a second interface.
      for (const IpNet& subnet : subnets)
        out.insert({outside->ip, {subnet.addr(), neighbor.local.port}});
    }
  }
  while (out.size() > kLanAddressesMax)
    out.erase(std::prev(out.end()));
  return out;
}

gossip::LanNeighbors::Reported lan_neighbors(const LanAddresses& own, const LanSubnets& subnets,
                                             const ConfigNews& news) {
  gossip::LanNeighbors::Reported out;
  for (const auto& [name, held] : news.reports()) {
    const auto field = held.report.fields.find(trust::kLanTag);
    if (field == held.report.fields.end()) continue;
    auto near = match_lan(own, subnets, parse_lan_addresses(field->second));
    if (!near.empty()) out.emplace(name, std::move(near));
  }
  return out;
}

}  // namespace weft::peer
