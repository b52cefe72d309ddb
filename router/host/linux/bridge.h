// SPDX-License-Identifier: Apache-2.0
// Linux bridges and their ports. STP stays off and forwarding starts at once: the overlay has no
// loops, and a pod must not wait 30 s for its port.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

#include "router/host/linux/link.h"

namespace weft::linux_net {

// conflict (EEXIST) if there is an interface of that name.
Result<Link> create_bridge(Netlink& nl, std::string_view name);
Result<std::vector<Link>> bridge_ports(Netlink& nl, IfIndex bridge);
// Hairpin mode: whether a frame may leave by its own port (a pod reaching itself by a service).
Result<> set_port_hairpin(Netlink& nl, IfIndex port, bool on);
// Makes the port a multicast router port, which gets all multicast. If somebody sends IGMP or MLD
// queries, a bridge passes multicast to other ports only if a member has joined behind them.
Result<> set_multicast_router_port(Netlink& nl, IfIndex port);
// The port then gets only frames for the addresses that are known to be behind it.
Result<> stop_flooding_to(Netlink& nl, IfIndex port);
// Enters `mac` as behind the port, whichever port frames from it come by.
Result<> pin_bridge_mac(Netlink& nl, IfIndex port, MacAddr mac);

// Removes what the bridge has learned about `mac`. not_found unless it is behind this port.
Result<> forget_bridge_mac(Netlink& nl, IfIndex port, MacAddr mac);
// Waits at most `limit` until the port forwards; false: it does not yet. The kernel enables that in
// a work queue after the carrier is there, and until then the bridge drops incoming frames.
Result<bool> wait_until_forwarding(Netlink& nl, IfIndex port, std::chrono::milliseconds limit);

}  // namespace weft::linux_net
