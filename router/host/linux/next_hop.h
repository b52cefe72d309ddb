// SPDX-License-Identifier: Apache-2.0
// Asks the kernel where it would send one packet, as `ip route get` and `ip neigh get` do.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

struct PacketToRoute {
  IpAddr to;
  std::optional<IpAddr> from{};
  IfIndex arrives_on{};  // none: it is this namespace's own
  std::uint32_t mark = 0;
};

struct NextHop {
  IfIndex link;
  IpAddr address;                  // the gateway, or else the destination
  std::optional<IpAddr> source{};  // that the kernel chooses for its own packets
  std::uint32_t table = 0;
  bool local = false;
};

// Fails if the kernel would reject the packet.
Result<NextHop> find_next_hop(Netlink& nl, const PacketToRoute& packet);

// From the neighbor table.
std::optional<MacAddr> cached_neighbor(Netlink& nl, IfIndex link, const IpAddr& address);
Result<> forget_neighbor(Netlink& nl, IfIndex link, const IpAddr& address);

}  // namespace weft::linux_net
