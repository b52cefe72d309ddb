// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/plan/forward_plan.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "router/routes/prefixes.h"

namespace weft::daemon {
namespace {

// Bounds the time of a plan on a gateway with very many routes inside its prefix.
constexpr std::size_t kInnerRoutesMax = 256;

// The kind is not enough: a host that is itself a container has a veth as its uplink, and a VPN may
// use a TAP device. These are the names that container runtimes, libvirt and QEMU choose, and that
// of the DNS probe that `weave setup docker` plugs into docker0.
bool is_guest_port(const linux_net::Link& port) {
  const std::string& name = port.name;
  if (port.kind == "veth")
    return name.starts_with("veth") || name.starts_with("vb-") || name.starts_with("weftdns");
  if (port.kind != "tun") return port.kind == "dummy";
  return name.starts_with("vnet") || name.starts_with("virbr") || name.starts_with("tap");
}

// A host whose route leads into the mesh has no other interface to that network.
bool is_entry_for(const routes::Decision& decision) {
  return !decision.is_default() && decision.pieces.empty() &&
         (decision.state == routes::State::gateway || !decision.wanted.masquerade);
}

// Admits each part of the prefix from the interface that leads there. That of a multipath route, or
// of a route in another table, is not known.
void admit_network(const IpNet& prefix, const std::vector<routes::Decision>& decisions,
                   const RouteSurroundings& around, linux_net::ForwardRules& rules) {
  const auto is_inside = [&](const IpNet& net) {
    return net != prefix && routes::covers(prefix, net);
  };
  std::vector<IpNet> inner;
  for (const routes::Decision& other : decisions) {
    if (!other.pieces.empty() && is_inside(other.wanted.prefix))
      inner.push_back(other.wanted.prefix);
  }
  for (const routes::OwnRoute& route : around.own_routes) {
    if (!is_inside(route.to)) continue;
    if (inner.size() < kInnerRoutesMax) inner.push_back(route.to);
    if (!route.rejects) rules.admitted[route.device].push_back(route.to);
  }
  for (const IpNet& net : around.policy_routes) {
    if (!routes::is_catch_all(net) && net.overlaps(prefix))
      rules.admitted[""].push_back(is_inside(net) ? net : prefix);
  }
  const routes::OwnRoute* outer = routes::covering_route(around.own_routes, prefix);
  if (outer == nullptr) return;
  const std::vector<IpNet> rest = routes::subtract(prefix, inner);
  for (const routes::OwnRoute& route : around.own_routes) {
    if (route.to == outer->to && !route.rejects)
      std::ranges::copy(rest, std::back_inserter(rules.admitted[route.device]));
  }
}

std::vector<IpNet> outermost_in(Family family, std::vector<IpNet> nets) {
  std::erase_if(nets, [family](const IpNet& net) { return net.family() != family; });
  return routes::outermost(std::move(nets));
}

void plan_addresses(const linux_net::HostRules& nat, const RouteSettings& settings,
                    linux_net::ForwardRules& rules) {
  std::set<IpNet> addresses;
  for (const linux_net::ExposedCidr& exposed : nat.exposed)
    addresses.insert(nat.mapping.in(nat.family, exposed.address));
  for (const IpNet& address : settings.bridges.own_addresses)
    if (address.family() == nat.family && !address.addr().link_local()) addresses.insert(address);
  rules.addresses.assign(addresses.begin(), addresses.end());
  std::vector<IpNet> ranges = settings.ranges;
  std::ranges::transform(addresses, std::back_inserter(ranges), &IpNet::subnet);
  rules.container_ranges = outermost_in(nat.family, std::move(ranges));
  std::vector<IpNet> listed = settings.forward_from;
  std::erase(listed, IpNet::all(nat.family));
  rules.listed = outermost_in(nat.family, std::move(listed));
}

// A bridge with an uplink is a LAN, even if Docker's containers are on it too.
void plan_bridges(const RouteSettings& settings, linux_net::ForwardRules& rules) {
  const HostBridges& bridges = settings.bridges;
  rules.admitted_devices = bridges.local;
  if (!settings.docker_block) return;
  for (const std::string& name : settings.docker_bridges) {
    if (name == settings.bridge || std::ranges::count(bridges.uplinked, name) != 0) continue;
    rules.docker_bridges.push_back(name);
    std::erase(rules.admitted_devices, name);
  }
  if (rules.filters_only_docker)
    std::ranges::copy(bridges.uplinked, std::back_inserter(rules.admitted_devices));
}

// Those that have an address in a network which containers reach without masquerading.
std::vector<std::string> unmasqueraded_devices(const linux_net::HostRules& nat,
                                               const RouteSettings& settings) {
  std::set<std::string> out;
  for (const auto& [device, address] : settings.bridges.addresses) {
    const bool is_local = device == settings.bridge || device == "lo" ||
                          std::ranges::count(settings.bridges.local, device) != 0;
    if (!is_local && routes::any_contains(nat.unmasqueraded_to, address.addr())) out.insert(device);
  }
  return {out.begin(), out.end()};
}

// Clusters do work with a Service range that overlaps the nodes' network, which must stay open.
std::vector<IpNet> cluster_ips(Family family, const RouteSettings& settings) {
  std::vector<IpNet> out;
  for (const IpNet& range : outermost_in(family, settings.service_ranges)) {
    std::vector<IpNet> own;
    for (const auto& [device, address] : settings.bridges.addresses) {
      if (!range.contains(address.addr())) continue;
      const bool is_inside = address.prefix_len() > range.prefix_len();
      own.push_back(is_inside ? address.subnet() : IpNet::single(address.addr()));
    }
    std::ranges::copy(routes::subtract(range, own), std::back_inserter(out));
  }
  return out;
}

void plan_inbound(const linux_net::HostRules& nat, const std::vector<routes::Decision>& decisions,
                  const RouteSettings& settings, const RouteSurroundings& around,
                  linux_net::ForwardRules& rules) {
  const bool admits_any = std::ranges::count(settings.forward_from, IpNet::all(nat.family)) != 0;
  if (admits_any && !settings.docker_block) return;
  rules.filters_only_docker = admits_any;
  plan_addresses(nat, settings, rules);
  plan_bridges(settings, rules);
  if (admits_any) return;
  rules.rejects_dns = settings.may_serve_dns;
  rules.unmasqueraded_devices = unmasqueraded_devices(nat, settings);
  rules.cluster_ips = cluster_ips(nat.family, settings);
  rules.admitted[""] = settings.no_masquerade;
  for (const routes::Decision& decision : decisions) {
    if (decision.wanted.prefix.family() == nat.family && is_entry_for(decision))
      admit_network(decision.wanted.prefix, decisions, around, rules);
  }
  for (auto& [device, sources] : rules.admitted)
    sources = outermost_in(nat.family, std::move(sources));
}

void plan_outbound(const linux_net::HostRules& nat, const std::vector<routes::Decision>& decisions,
                   linux_net::ForwardRules& rules) {
  std::vector<IpNet> subnets, served;
  for (const linux_net::ExposedCidr& exposed : nat.exposed) {
    if (exposed.nat && linux_net::is_masqueraded(nat))
      subnets.push_back(nat.mapping.in(nat.family, exposed.address).subnet());
  }
  for (const routes::Decision& decision : decisions) {
    if (decision.state == routes::State::gateway && decision.wanted.prefix.family() == nat.family)
      served.push_back(decision.wanted.prefix);
  }
  rules.masqueraded_from = routes::outermost(std::move(subnets));
  rules.masqueraded_to = routes::outermost(std::move(served));
  rules.unmasqueraded_from = routes::outermost(nat.unmasqueraded_from);
  rules.unmasqueraded_to = routes::outermost(nat.unmasqueraded_to);
}

}  // namespace

std::vector<std::string> find_local_bridges(const std::vector<linux_net::Link>& links,
                                            const std::string& own) {
  std::set<linux_net::IfIndex> uplinked;
  for (const linux_net::Link& link : links) {
    // A veth pair can join two bridges. A new container's other end is here too, but is no port.
    const bool joins = link.kind == "veth" && !link.peer_is_elsewhere &&
                       std::ranges::any_of(links, [&](const linux_net::Link& end) {
                         return end.index == link.peer && end.master;
                       });
    if (joins || !is_guest_port(link)) uplinked.insert(link.master);
  }
  std::vector<std::string> out;
  for (const linux_net::Link& link : links) {
    if (link.kind == "bridge" && link.name != own && !uplinked.contains(link.index))
      out.push_back(link.name);
  }
  return out;
}

HostBridges classify_interfaces(const std::vector<linux_net::Link>& links,
                                const std::vector<linux_net::IfAddr>& addresses,
                                const std::string& own) {
  HostBridges out{.own_addresses = {}, .local = find_local_bridges(links, own)};
  std::map<linux_net::IfIndex, std::string> names;
  for (const linux_net::Link& link : links) {
    if (link.kind != "dummy") names[link.index] = link.name;
    const bool is_bridge =
        link.kind == "bridge" || link.name.starts_with(linux_net::kDockerBridgePrefix);
    if (is_bridge && link.name != own && std::ranges::count(out.local, link.name) == 0)
      out.uplinked.push_back(link.name);
  }
  for (const auto& [link, address] : addresses) {
    const auto name = names.find(link);
    if (name == names.end()) continue;
    out.addresses.emplace(name->second, address);
    if (name->second == own) out.own_addresses.push_back(address);
  }
  return out;
}

bool is_named_like_dockers(std::string_view bridge) {
  constexpr std::size_t kIdDigits = 12;
  if (bridge == "docker0" || bridge == "docker_gwbridge") return true;
  if (!bridge.starts_with(linux_net::kDockerBridgePrefix)) return false;
  const std::string_view id = bridge.substr(linux_net::kDockerBridgePrefix.size());
  return id.size() == kIdDigits &&
         id.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

linux_net::ForwardRules plan_forwarding(const linux_net::HostRules& nat,
                                        const std::vector<routes::Decision>& decisions,
                                        const RouteSettings& settings,
                                        const RouteSurroundings& around) {
  linux_net::ForwardRules rules{.family = nat.family, .bridge = settings.bridge};
  plan_inbound(nat, decisions, settings, around, rules);
  plan_outbound(nat, decisions, rules);
  return rules;
}

}  // namespace weft::daemon
