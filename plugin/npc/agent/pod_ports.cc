// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/pod_ports.h"

#include <map>

#include <ifaddrs.h>
#include <netinet/in.h>

#include "plugin/kube/agent/host_addresses.h"
#include "router/host/linux/bridge_hosts.h"
#include "router/host/linux/link.h"
#include "router/host/linux/pod_guard.h"

namespace weft::npc {
namespace {

// Weave's name prefix for the host's end of a container's veth pair; not the overlay's port.
constexpr std::string_view kHostEnd = "vethwepl";

}  // namespace

Result<std::vector<PodPort>> find_pod_ports(linux_net::Nft& nft, const std::string& bridge) {
  const auto table = linux_net::list_guards(nft);
  if (!table) return table.error();
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto links = linux_net::list_links(*nl);
  if (!links) return links.error();
  std::map<std::string, PodPort> ports;
  for (const linux_net::Link& link : *links) {
    const linux_net::PodGuard* guard = table->find(link.name);
    if (guard == nullptr && !link.name.starts_with(kHostEnd)) continue;
    // Nobody holds an interface without a guard to its own addresses.
    PodPort& port =
        ports[link.name] = {.interface = link.name, .addresses = {}, .router = guard == nullptr};
    if (guard != nullptr) port.addresses.assign(guard->addresses.begin(), guard->addresses.end());
  }
  const auto hosts = linux_net::bridge_hosts(*nl, bridge);
  if (!hosts && hosts.error().code != Errc::not_found) return hosts.error();
  for (const linux_net::BridgeHost& host : hosts ? *hosts : std::vector<linux_net::BridgeHost>()) {
    const auto port = ports.find(host.port);
    if (port != ports.end() && port->second.router) port->second.addresses.push_back(host.address);
  }
  std::vector<PodPort> out;
  out.reserve(ports.size());
  for (auto& [name, port] : ports)
    out.push_back(std::move(port));
  return out;
}

std::set<IpAddr> find_node_addresses() {
  const auto known = kube::host_addresses();
  std::set<IpAddr> out(known.begin(), known.end());
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return out;
  for (const ifaddrs* at = list; at != nullptr; at = at->ifa_next) {
    if (at->ifa_addr == nullptr || at->ifa_addr->sa_family != AF_INET6) continue;
    const auto* address = reinterpret_cast<const sockaddr_in6*>(at->ifa_addr);
    out.insert(*IpAddr::from_wire(std::as_bytes(std::span(&address->sin6_addr, 1))));
  }
  ::freeifaddrs(list);
  return out;
}

}  // namespace weft::npc
