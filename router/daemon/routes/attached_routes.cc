// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/attached_routes.h"

#include <algorithm>
#include <utility>

#include "base/os/root_helper.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/attached_port.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/pod_link.h"
#include "router/host/linux/route.h"
#include "router/routes/prefixes.h"

namespace weft::daemon {
namespace {

std::vector<linux_net::Link> attached_ports(const std::string& name) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return {};
  const auto bridge = linux_net::find_link(*nl, name);
  if (!bridge) return {};
  auto ports = linux_net::bridge_ports(*nl, bridge->index);
  if (!ports) return {};
  std::erase_if(*ports,
                [](const linux_net::Link& port) { return !linux_net::attached_addresses(port); });
  return std::move(*ports);
}

// False: the path no longer leads to a namespace.
bool inspect_attached(const std::string& path, const std::vector<IpAddr>& addresses,
                      const std::vector<IpNet>& ranges, AttachedRoutes::Found& out) {
  const auto ns = linux_net::NetNs::open(path);
  if (!ns) return false;
  auto nl = linux_net::Netlink::open(*ns);
  if (!nl) return false;
  const auto all =
      linux_net::select_routes(*nl, [](const auto& route) { return route.gateway.has_value(); });
  if (!all) return true;
  std::set<Family> routed;
  bool bypasses = false;
  for (const linux_net::Route& route : *all) {
    const bool by_bridge = routes::any_contains(ranges, route.gateway.value_or(IpAddr()));
    if (by_bridge) routed.insert(route.to.family());
    bypasses = bypasses || (!by_bridge && route.is_default());
  }
  if (bypasses) out.bypassing.push_back(addresses.front().text());
  for (const IpAddr& address : addresses) {
    if (!routed.contains(address.family()) && routes::any_contains(ranges, address)) {
      out.routeless.push_back(IpNet::single(address));
    }
  }
  return true;
}

}  // namespace

AttachedRoutes::Found AttachedRoutes::read(const Options& options) {
  if (!options.ipam) return {};
  const std::vector<IpNet> ranges = options.ipam->mapping.of(options.ipam->range);
  const std::vector<linux_net::Link> ports = attached_ports(options.bridge);
  std::set<IpAddr> attached;
  for (const linux_net::Link& port : ports)
    attached.merge(linux_net::attached_addresses(port).value_or(std::set<IpAddr>()));
  const bool changed = std::exchange(attached_, attached) != attached;
  if (changed) namespaces_.clear();
  if (attached.empty()) return {};
  const auto note = [&](const std::string& path) {
    const auto interfaces = linux_net::pod_interfaces(path, options.bridge, &ports);
    if (!interfaces) return;
    for (const linux_net::PodInterface& interface : *interfaces) {
      for (const IpNet& address : interface.addresses) {
        if (attached.contains(address.addr())) namespaces_[path].push_back(address.addr());
      }
    }
  };
  if (changed) linux_net::visit_namespaces(note);
  if (changed && os::root_helper_stalls()) attached_.clear();
  Found out;
  linux_net::inspect_namespaces([&] {
    for (const auto& [path, addresses] : namespaces_) {
      if (!inspect_attached(path, addresses, ranges, out)) attached_.clear();
    }
  });
  out.routeless = routes::outermost(std::move(out.routeless));
  return out;
}

}  // namespace weft::daemon
