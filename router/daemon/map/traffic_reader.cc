// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/traffic_reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "router/daemon/map/policy_queries.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/flow_table.h"
#include "router/host/linux/netns.h"

namespace weft::daemon {
namespace {

// Connections to addresses outside the range that are looked up in the connection tracking table.
constexpr std::size_t kServicesMax = 1000;
constexpr std::string_view kNamedNamespaces = "/run/netns/";

std::vector<ContainerSockets> containers_on(const std::string& bridge) {
  std::vector<ContainerSockets> out;
  const auto in_use = linux_net::find_addresses_in_use(bridge);
  if (!in_use) return out;
  for (const linux_net::AddressInUse& one : in_use->addresses) {
    if (!one.plugged) continue;
    auto at = std::ranges::find(out, one.netns, &ContainerSockets::netns);
    if (at == out.end()) at = out.insert(out.end(), ContainerSockets{.netns = one.netns});
    at->addresses.push_back(one.address.addr());
  }
  return out;
}

// A container that has just ended has none.
void read_sockets(ContainerSockets& container) {
  const auto ns = linux_net::NetNs::open(container.netns);
  if (!ns) return;
  auto sockets = linux_net::list_tcp_sockets(*ns);
  container.at = TimePoint(std::chrono::steady_clock::now().time_since_epoch());
  if (sockets) container.sockets = std::move(*sockets);
}

// Puts the backend in place of a Service's address, which this host's rules translate.
void follow_services(std::vector<ContainerSockets>& containers, Cidr range,
                     const AddressMapping& mapping) {
  auto flows = linux_net::FlowTable::open();
  if (!flows) return;
  std::size_t asked = 0;
  for (ContainerSockets& container : containers) {
    for (linux_net::TcpSocket& socket : container.sockets) {
      const auto number = mapping.number_of(socket.remote.ip);
      if (socket.listens || (number && range.contains(*number))) continue;
      if (!mapping.number_of(socket.local.ip)) continue;
      if (++asked > kServicesMax) return;
      const auto server = flows->tcp_server(socket.local, socket.remote);
      if (server) socket.remote = *server;
      if (!server && server.error().code != Errc::not_found) return;  // no such table here
    }
  }
}

// The name that somebody gave the namespace. Runtimes make up names that tell nothing.
std::string namespace_name(const std::string& netns) {
  if (!netns.starts_with(kNamedNamespaces)) return "";
  std::string name = netns.substr(kNamedNamespaces.size());
  return name.starts_with("cni-") || name.starts_with("netns-") ? "" : name;
}

}  // namespace

Traffic TrafficReader::read() {
  std::vector<ContainerSockets> now = containers_on(sources_.bridge);
  for (ContainerSockets& container : now)
    read_sockets(container);
  if (sources_.range) follow_services(now, *sources_.range, sources_.mapping);
  // The map knows the ends of a connection by their numbers.
  for (ContainerSockets& container : now) {
    std::erase_if(container.sockets, [this](const linux_net::TcpSocket& socket) {
      return !sources_.mapping.number_of(socket.local.ip) ||
             !sources_.mapping.number_of(socket.remote.ip);
    });
  }
  Traffic out{.conversations = compare(before_, now), .names = {}};
  for (const ContainerSockets& container : now) {
    const std::string name = namespace_name(container.netns);
    if (name.empty()) continue;
    for (const Ipv4Addr address : container.addresses)
      out.names.emplace(address, name);
  }
  ask_policies(sources_.policy_socket, sources_.mapping, now, out);
  settle(out.conversations);
  before_ = std::move(now);
  ++readings_;
  return out;
}

}  // namespace weft::daemon
