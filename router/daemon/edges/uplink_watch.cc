// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/uplink_watch.h"

#include <algorithm>
#include <utility>

#include "base/private_address.h"

namespace weft::daemon {

UplinkWatch::Change UplinkWatch::on_look(const std::vector<linux_net::Link>& links,
                                         const std::vector<linux_net::IfAddr>& addresses,
                                         std::string_view bridge) {
  std::set<int> running;
  for (const linux_net::Link& link : links) {
    if (link.running && !link.loopback && link.name != bridge && link.kind != "dummy") {
      running.insert(link.index.value);
    }
  }
  std::set<IpAddr> assigned;
  std::set<IpAddr> usable;
  for (const linux_net::IfAddr& own : addresses) {
    assigned.insert(own.address.addr());
    if (running.contains(own.link.value)) usable.insert(own.address.addr());
  }
  Change change{.gone = std::exchange(assigned_, std::move(assigned))};
  std::erase_if(change.gone, [this](const IpAddr& ip) { return assigned_.contains(ip); });
  change.gained = usable_ && !std::ranges::includes(*usable_, usable);
  usable_ = std::move(usable);
  return change;
}

std::vector<IpNet> lan_subnets(const std::vector<linux_net::Link>& links,
                               const std::vector<linux_net::IfAddr>& addresses,
                               std::string_view bridge) {
  // Some clouds assign a /32, and route the rest of a subnet that is usually of this size at most.
  constexpr unsigned kRoutedSubnet = 20;
  const auto is_physical = [](const linux_net::Link& link) {
    return link.kind.empty() || link.kind == "bond" || link.kind == "vlan";
  };
  // A VPN is no shorter than the public path, and a bridge without an uplink has only containers.
  const auto leads_to_lan = [&](const linux_net::Link& link) {
    if (link.loopback || link.name == bridge) return false;
    if (link.kind != "bridge")
      return is_physical(link) || link.kind == "veth" || link.kind == "macvlan";
    return std::ranges::any_of(links, [&](const linux_net::Link& port) {
      return port.master == link.index && is_physical(port);
    });
  };
  std::vector<IpNet> out;
  for (const linux_net::IfAddr& own : addresses) {
    const IpAddr address = own.address.addr();
    const auto link = std::ranges::find(links, own.link, &linux_net::Link::index);
    if (!is_private_address(address) || link == links.end() || !leads_to_lan(*link)) continue;
    const bool routed = address.is_ipv4() && own.address.prefix_len() == 32;
    out.push_back(routed ? IpNet::make(address, kRoutedSubnet).value_or(own.address) : own.address);
  }
  return out;
}

}  // namespace weft::daemon
