// SPDX-License-Identifier: Apache-2.0
// Gossip knows hosts only by their public addresses. So each also reports its private ones, which
// hosts behind the same NAT or in the same subnet then dial. docs/wire/gossip.md.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "gossip/effects.h"
#include "gossip/lan_neighbors.h"
#include "router/peer/config_news.h"

namespace weft::gossip {
class Node;
}

namespace weft::peer {

struct LanAddress {
  IpAddr outside;  // as a neighbor sees it
  Endpoint inside;
  friend auto operator<=>(const LanAddress&, const LanAddress&) = default;
};
using LanAddresses = std::set<LanAddress>;

Bytes write(const LanAddresses& addresses);
LanAddresses parse_lan_addresses(ByteView in);

// The private addresses of this host's interfaces, each with the length of its subnet.
using LanSubnets = std::vector<IpNet>;

// Empty if the neighbors already see this host's private address, or if it has none.
LanAddresses own_lan_addresses(const gossip::Node& node, const LanSubnets& subnets);
gossip::LanNeighbors::Reported lan_neighbors(const LanAddresses& own, const LanSubnets& subnets,
                                             const ConfigNews& news);

}  // namespace weft::peer
