// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/gateway_address.h"

#include <algorithm>

#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"

namespace weft::kube {

bool bridge_lacks(const std::string& bridge, const IpNet& address) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return false;
  const auto link = linux_net::find_link(*nl, bridge);
  if (!link) return false;
  const auto present = linux_net::link_addrs(*nl, link->index);
  return present && std::ranges::count(*present, address) == 0;
}

Result<> remove_bridge_addresses(const std::string& bridge, const std::vector<IpNet>& ranges) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto link = linux_net::find_link(*nl, bridge);
  if (!link && link.error().code == Errc::not_found) return {};
  if (!link) return link.error();
  const auto present = linux_net::link_addrs(*nl, link->index);
  if (!present) return present.error();
  for (const IpNet& address : *present) {
    if (address.addr().link_local() ||
        std::ranges::none_of(ranges, [&](const IpNet& r) { return r.contains(address.addr()); }))
      continue;
    if (const auto gone = linux_net::delete_addr(*nl, link->index, address); !gone)
      return gone.error();
  }
  return {};
}

}  // namespace weft::kube
