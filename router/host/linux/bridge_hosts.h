// SPDX-License-Identifier: Apache-2.0
// Lists the neighbours behind each port of a bridge, as far as this host has spoken with them:
// joins the neighbour table with the bridge's forwarding database (FDB).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

struct BridgeHost {
  std::string port;  // the interface's name
  IpAddr address;
  friend auto operator<=>(const BridgeHost&, const BridgeHost&) = default;
};

// By port and address, without the link-local ones of IPv6. not_found: there is no such bridge.
Result<std::vector<BridgeHost>> bridge_hosts(Netlink& nl, std::string_view bridge);
// The port behind which a bridge of this namespace has last seen each MAC address.
Result<std::multimap<MacAddr, IfIndex>> bridge_macs(Netlink& nl);

}  // namespace weft::linux_net
