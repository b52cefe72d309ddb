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
  Ipv4Addr address;
};

// The interfaces that carry a default route; if none does, all that lead anywhere.
Result<std::vector<Uplink>> uplinks(Netlink& nl, IfIndex except) {
  const auto links = list_links(nl);
  if (!links) return links.error();
  const auto routes = list_routes(nl, Family::ipv4);
  if (!routes) return routes.error();
  const auto addrs = list_addrs(nl);
  if (!addrs) return addrs.error();
  std::vector<Uplink> with_default;
  std::vector<Uplink> all;
  for (const Link& link : *links) {
    if (!link.up || link.loopback || link.index == except) continue;
    const auto on_link = [&](const auto& item) {
      return item.link == link.index;
    };
    const auto address = std::ranges::find_if(
        *addrs, [&](const IfAddr& a) { return on_link(a) && a.address.addr().is_ipv4(); });
    if (address == addrs->end()) continue;
    const Uplink found{.mtu = link.mtu, .address = *address->address.addr().ipv4()};
    all.push_back(found);
    if (std::ranges::any_of(*routes, [&](const Route& r) { return r.is_default() && on_link(r); }))
      with_default.push_back(found);
  }
  return with_default.empty() ? std::move(all) : std::move(with_default);
}

}  // namespace

Result<int> underlay_mtu(Netlink& nl, IfIndex except) {
  const auto found = uplinks(nl, except);
  if (!found) return found.error();
  if (found->empty()) return kEthernetMtu;
  return std::ranges::min_element(*found, {}, &Uplink::mtu)->mtu;
}

std::optional<Ipv4Addr> underlay_address(Netlink& nl, IfIndex except) {
  const auto found = uplinks(nl, except);
  if (!found || found->empty()) return std::nullopt;
  return found->front().address;
}

}  // namespace weft::linux_net
