// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/container_subnets.h"

#include <set>

namespace weft::linux_net {

std::vector<IpNet> container_subnets(const std::vector<Link>& links,
                                     const std::vector<IfAddr>& addresses,
                                     std::string_view except) {
  std::set<IfIndex> bridges;
  for (const Link& link : links)
    if (link.kind == "bridge" && link.name != except) bridges.insert(link.index);
  for (const Link& link : links)
    if (link.kind != "veth" && link.kind != "tun") bridges.erase(link.master);
  std::vector<IpNet> out;
  for (const IfAddr& address : addresses)
    if (bridges.contains(address.link)) out.push_back(address.address.subnet());
  return out;
}

LocalSources local_sources(std::string_view except) {
  auto nl = Netlink::open();
  if (!nl) return {};
  const auto links = list_links(*nl);
  const auto addresses = list_addrs(*nl);
  if (!links || !addresses) return {};
  LocalSources out{.own = {}, .containers = container_subnets(*links, *addresses, except)};
  for (const IfAddr& address : *addresses)
    out.own.push_back(address.address.addr());
  return out;
}

}  // namespace weft::linux_net
