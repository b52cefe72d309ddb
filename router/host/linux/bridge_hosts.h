// SPDX-License-Identifier: Apache-2.0
// Lists the neighbours behind each port of a bridge, as far as this host has spoken with them:
// joins the neighbour table with the bridge's forwarding database (FDB).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

struct BridgeHost {
  std::string port;  // the interface's name
  IpAddr address;
  friend auto operator<=>(const BridgeHost&, const BridgeHost&) = default;
};

// By port and address, without the link-local ones of IPv6. not_found: there is no such bridge.
Result<std::vector<BridgeHost>> bridge_hosts(Netlink& nl, std::string_view bridge);

}  // namespace weft::linux_net
