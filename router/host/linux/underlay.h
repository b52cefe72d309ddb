// SPDX-License-Identifier: Apache-2.0
// Properties of the underlay, the network below the overlay.
#pragma once

#include <optional>

#include "base/endpoint.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

// The smallest MTU among interfaces that carry a default route, else among all that are up, have
// an address and are neither loopback nor `except`; 1500 if there are none. IPv6 counts where IPv4
// has no such interface, and if it is among `families`.
Result<int> underlay_mtu(Netlink& nl, IfIndex except, SocketFamilies families = {});
// The address at which other hosts are likely to reach this one: of such an interface, too.
std::optional<IpAddr> underlay_address(Netlink& nl, IfIndex except, SocketFamilies families);

}  // namespace weft::linux_net
