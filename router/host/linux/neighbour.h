// SPDX-License-Identifier: Apache-2.0
// Gratuitous ARP, and unsolicited neighbour advertisement (RFC 4861, 7.2.6): announces an address's
// new owner to neighbours.
#pragma once

#include <set>
#include <string_view>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "base/result.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

Bytes address_announcement(MacAddr mac, const IpAddr& address);
// Sends one frame on an interface, which must be up, of the calling thread's namespace.
Result<> announce_address(IfIndex link, MacAddr mac, const IpAddr& address);
// Sends a RARP request from each address, as hypervisors do after a migration. Only switches learn
// from it.
Result<> announce_macs(IfIndex link, const std::set<MacAddr>& macs);

}  // namespace weft::linux_net
