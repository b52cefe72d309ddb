// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/route_check.h"

#include <algorithm>
#include <optional>

#include "base/printable.h"
#include "base/text.h"
#include "router/daemon/docker/container_routes.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/mesh_routing.h"
#include "router/routes/prefixes.h"
#include "router/routes/service.h"

namespace weft::daemon {
namespace {

// Its first and its last host address.
std::vector<IpAddr> samples_of(const IpNet& net) {
  if (net.prefix_len() + 1 >= IpNet::single(net.addr()).prefix_len()) return {net.first()};
  std::vector<IpAddr> out;
  for (const IpAddr& end : {net.first(), net.last()}) {
    IpAddr::Octets octets = end.octets();
    octets.back() ^= Byte{1};
    out.emplace_back(octets);
  }
  return out;
}

std::optional<IpAddr> sample_source(Family family, const std::vector<IpNet>& bridge_addresses) {
  for (const IpNet& own : bridge_addresses) {
    if (own.family() != family) continue;
    for (const IpAddr& address : samples_of(own)) {
      if (std::ranges::count(bridge_addresses, address, &IpNet::addr) == 0) return address;
    }
  }
  return std::nullopt;
}

std::vector<IpAddr> sample_targets(const routes::Decision& decision) {
  if (!decision.is_default()) {
    return samples_of(decision.pieces.empty() ? decision.wanted.prefix : decision.pieces.front());
  }
  std::vector<IpAddr> out;
  for (const char* text : {"198.18.0.1", "203.0.113.1", "2001:2::1", "2001:db8::1"}) {
    const auto address = IpAddr::parse(text);
    if (address && decision.wanted.prefix.contains(*address)) out.push_back(*address);
  }
  return out;
}

std::string name_diversion(linux_net::Netlink& nl, const linux_net::Route& taken) {
  if (taken.table == linux_net::kMainTable) {
    return "this host's route to " + taken.to.text() +
           " takes its packets; see ip route and ip rule";
  }
  std::string rule = "a routing rule";
  if (const auto rules = linux_net::list_routing_rules(nl, taken.to.family(), "")) {
    const auto found = std::ranges::find(*rules, taken.table, &linux_net::RoutingRule::table);
    if (found != rules->end()) rule = "routing rule " + std::to_string(found->priority);
  }
  return rule + " sends its packets to table " + std::to_string(taken.table) +
         ", as a VPN does; see ip rule";
}

std::string obstacle_of(linux_net::Netlink& nl, const routes::Decision& decision,
                        const RoutePlan& plan, const RouteSurroundings& around) {
  const auto from = sample_source(decision.wanted.prefix.family(), around.bridge_addresses);
  if (!from) return "";
  for (const IpAddr& to : sample_targets(decision)) {
    const bool rejected_by_us = std::ranges::any_of(plan.routes, [&](const linux_net::Route& ours) {
      return ours.kind == linux_net::RouteKind::unreachable && !ours.is_default() &&
             ours.to.contains(to);
    });
    if (rejected_by_us || plan.enters_mesh(to) != decision.next_hop.has_value()) continue;
    if (!decision.next_hop) {
      const routes::OwnRoute* own = routes::covering_route(around.own_routes, IpNet::single(to));
      if (own == nullptr || !own->usable) continue;
    }
    const auto taken = linux_net::look_up_route(nl, around.bridge, *from, to);
    if (!taken)
      return "the kernel rejects packets from the bridge to " + to.text() + "; see ip rule";
    const bool diverted = taken->link != around.bridge && taken->table != linux_net::kLocalTable;
    if (decision.next_hop && diverted) return name_diversion(nl, *taken);
  }
  return "";
}

// Empty: the host's own packets for the subnet reach the bridge.
std::string diversion_of(linux_net::Netlink& nl, const linux_net::Link& bridge, const IpNet& subnet,
                         const IpAddr& sample) {
  const auto taken = linux_net::look_up_route(nl, {}, IpAddr::unspecified(sample.family()), sample);
  if (taken && (taken->link == bridge.index || taken->table == linux_net::kLocalTable)) return "";
  const std::string ip = sample.is_ipv4() ? "ip" : "ip -6";
  if (taken && taken->table != linux_net::kMainTable) {
    return name_diversion(nl, *taken) + ", and exempt the subnet before that rule: " + ip +
           " rule add to " + subnet.text() + " lookup main priority 1";
  }
  if (taken && !taken->is_default()) return "";
  return "a route or a routing rule rejects it; see " + ip + " route and " + ip + " rule";
}

// An exit host is for all traffic, so a default route of either family bypasses it.
bool misses_route(const std::vector<linux_net::Route>& inside, const std::vector<IpNet>& ranges,
                  const IpNet& prefix) {
  bool misses = false;
  for (const linux_net::Route& route : inside) {
    const bool covers = routes::covers(route.to, prefix);
    if (covers && !route.is_default()) return false;
    const bool elsewhere = route.gateway && !routes::any_contains(ranges, *route.gateway);
    if (elsewhere && route.is_default() && (covers || prefix.prefix_len() == 0)) misses = true;
  }
  return misses;
}

}  // namespace

std::map<IpNet, std::string> find_route_obstacles(const std::vector<routes::Decision>& decisions,
                                                  const RoutePlan& plan,
                                                  const RouteSurroundings& around) {
  std::map<IpNet, std::string> out;
  auto nl = linux_net::Netlink::open();
  // The installer reports these two.
  if (!nl || !around.bridge) return out;
  for (const routes::Decision& decision : decisions) {
    const Family family = decision.wanted.prefix.family();
    const auto table = plan.tables.find(family);
    const bool used = decision.next_hop || decision.state == routes::State::gateway;
    if (!used || table == plan.tables.end() || !around.forwards.at(family)) continue;
    std::string obstacle = family == Family::ipv4 && !around.bridge_forwards
                               ? routes::forwarding_hint(table->second.bridge)
                               : obstacle_of(*nl, decision, plan, around);
    if (!obstacle.empty()) out[decision.wanted.prefix] = std::move(obstacle);
  }
  return out;
}

Conditions find_diverted_subnets(const std::string& bridge, const std::vector<IpNet>& addresses) {
  if (addresses.empty()) return {};
  // The check of the bridge reports these failures, and restores its state and addresses.
  auto nl = linux_net::Netlink::open();
  if (!nl) return {};
  const auto link = linux_net::find_link(*nl, bridge);
  if (!link || !link->running) return {};
  const auto present = linux_net::link_addrs(*nl, link->index);
  if (!present) return {};
  Conditions out;
  for (const IpNet& own : addresses) {
    const auto sample = sample_source(own.family(), {own});
    if (!sample || std::ranges::count(*present, own) == 0) continue;
    const std::string why = diversion_of(*nl, *link, own.subnet(), *sample);
    if (why.empty()) continue;
    const std::string subnet = own.subnet().text();
    out.push_back(Condition::problem(
        "range-overlap"_code,
        join({"this host does not route", subnet, "to the bridge,",
              "so containers cannot reach the host, its DNS server or the internet:", why},
             " "),
        subnet));
  }
  return out;
}

std::vector<std::string> find_bypassing_containers(
    const std::map<std::string, DockerContainer>& containers, const std::vector<IpNet>& ranges,
    const std::vector<routes::Decision>& decisions) {
  std::vector<IpNet> prefixes;
  for (const routes::Decision& decision : decisions) {
    if (!decision.pieces.empty()) prefixes.push_back(decision.wanted.prefix);
  }
  std::vector<std::string> out;
  for (const auto& [id, container] : containers) {
    if (prefixes.empty() || container.network_count <= 1) continue;
    const std::vector<linux_net::Route> inside = routes_inside(container);
    const auto is_missed = [&](const IpNet& prefix) {
      return misses_route(inside, ranges, prefix);
    };
    if (std::ranges::any_of(prefixes, is_missed)) out.push_back(printable(container.name));
  }
  return out;
}

}  // namespace weft::daemon
