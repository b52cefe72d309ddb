// SPDX-License-Identifier: Apache-2.0
// IP addresses of interfaces. IPv6's link-local ones are listed only by link_local_addrs().
#pragma once

#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

struct Link;

struct IfAddr {
  IfIndex link;
  IpNet address;
};

inline bool is_link_local6(const IpNet& address) {
  return address.family() == Family::ipv6 && address.addr().link_local();
}

Result<std::vector<IfAddr>> list_addrs(Netlink& nl);
Result<std::vector<IpNet>> link_addrs(Netlink& nl, IfIndex link);
Result<std::vector<IfAddr>> link_local_addrs(Netlink& nl, IfIndex link);
// Of the other end of a veth, in whichever namespace it is.
Result<std::vector<IfAddr>> peer_addrs(Netlink& nl, const Link& veth);
// IPv4 comes with its subnet's broadcast address. IPv6 can be used at once, without duplicate
// address detection. False: the address was there already.
Result<bool> add_addr(Netlink& nl, IfIndex link, const IpNet& address);
// False: it was not there.
Result<bool> delete_addr(Netlink& nl, IfIndex link, const IpNet& address);

}  // namespace weft::linux_net
