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

void plan_inbound(const linux_net::HostRules& nat, const std::vector<routes::Decision>& decisions,
                  const RouteSettings& settings, const RouteSurroundings& around,
                  linux_net::ForwardRules& rules) {
  const auto is_ours = [&](const IpNet& net) {
    return net.family() == nat.family;
  };
  std::set<IpNet> addresses;
  for (const linux_net::ExposedCidr& exposed : nat.exposed)
    addresses.insert(nat.mapping.in(nat.family, exposed.address));
  for (const IpNet& address : settings.bridges.own_addresses)
    if (is_ours(address) && !address.addr().link_local()) addresses.insert(address);
  rules.addresses.assign(addresses.begin(), addresses.end());
  rules.local_bridges = settings.bridges.local;
  for (const auto* nets : {&settings.forward_from, &settings.no_masquerade})
    std::ranges::copy_if(*nets, std::back_inserter(rules.admitted[""]), is_ours);
  for (const routes::Decision& decision : decisions) {
    if (is_ours(decision.wanted.prefix) && is_entry_for(decision))
      admit_network(decision.wanted.prefix, decisions, around, rules);
  }
  for (auto& [device, sources] : rules.admitted)
    sources = routes::outermost(std::move(sources));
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

linux_net::ForwardRules plan_forwarding(const linux_net::HostRules& nat,
                                        const std::vector<routes::Decision>& decisions,
                                        const RouteSettings& settings,
                                        const RouteSurroundings& around) {
  linux_net::ForwardRules rules{.family = nat.family, .bridge = settings.bridge};
  if (std::ranges::count(settings.forward_from, IpNet::all(nat.family)) == 0)
    plan_inbound(nat, decisions, settings, around, rules);
  plan_outbound(nat, decisions, rules);
  return rules;
}

}  // namespace weft::daemon
