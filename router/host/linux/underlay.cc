// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/underlay.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/route.h"

namespace weft::linux_net {
namespace {

constexpr int kEthernetMtu = 1500;

struct Uplink {
  int mtu = 0;
  IpAddr address;
  bool has_default = false;
};

Result<std::vector<Uplink>> uplinks_of(Netlink& nl, IfIndex except, Family family) {
  const auto links = list_links(nl);
  if (!links) return links.error();
  const auto routes = list_routes(nl, family);
  if (!routes) return routes.error();
  const auto addrs = list_addrs(nl);
  if (!addrs) return addrs.error();
  std::vector<Uplink> all;
  for (const Link& link : *links) {
    if (!link.up || link.loopback || link.index == except) continue;
    const auto address = std::ranges::find_if(*addrs, [&](const IfAddr& own) {
      return own.link == link.index && own.address.family() == family;
    });
    if (address == addrs->end()) continue;
    const bool has_default = std::ranges::any_of(*routes, [&](const Route& route) {
      return route.is_default() && route.link == link.index;
    });
    all.push_back(
        {.mtu = link.mtu, .address = address->address.addr(), .has_default = has_default});
  }
  return all;
}

// The interfaces that carry a default route; if none does, all that lead anywhere. Of one family.
Result<std::vector<Uplink>> uplinks(Netlink& nl, IfIndex except, SocketFamilies families) {
  std::vector<Uplink> others;
  for (const Family family : kFamilies) {
    if (!families.has(family)) continue;
    auto found = uplinks_of(nl, except, family);
    if (!found) return found;
    if (others.empty()) others = *found;
    std::erase_if(*found, [](const Uplink& uplink) { return !uplink.has_default; });
    if (!found->empty()) return found;
  }
  return others;
}

}  // namespace

Result<int> underlay_mtu(Netlink& nl, IfIndex except, SocketFamilies families) {
  const auto found = uplinks(nl, except, families);
  if (!found) return found.error();
  if (found->empty()) return kEthernetMtu;
  return std::ranges::min_element(*found, {}, &Uplink::mtu)->mtu;
}

std::optional<IpAddr> underlay_address(Netlink& nl, IfIndex except, SocketFamilies families) {
  const auto found = uplinks(nl, except, families);
  if (!found || found->empty()) return std::nullopt;
  return found->front().address;
}

}  // namespace weft::linux_net
