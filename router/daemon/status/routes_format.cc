// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/routes_format.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "router/daemon/status/format.h"

namespace weft::daemon {
namespace {

using RouteState = routes::State;

constexpr std::array kRouteStates{RouteState::active, RouteState::gateway, RouteState::local,
                                  RouteState::unused, RouteState::unreachable};
constexpr std::size_t kRouteLabelWidth = 18;

std::size_t count_routes(const RoutesStatus& status, RouteState state) {
  return static_cast<std::size_t>(
      std::ranges::count(status.decisions, state, &routes::Decision::state));
}

std::string gateway_problems(const routes::Decision& decision) {
  std::vector<std::string> problems = decision.problems;
  std::erase(problems, "");
  return join(problems, "; ");
}

std::string firewall_problem(const routes::Gateway& gateway) {
  return "a firewall on " + gateway.label + " may drop forwarded packets; check weave status there";
}

// Why this host fails as a gateway; empty if it does not.
std::string own_gateway_problem(const routes::Decision& decision) {
  for (std::size_t i = 0; i < decision.problems.size(); ++i) {
    if (decision.wanted.via[i].self) return decision.problems[i];
  }
  return "";
}

// An exit host need not have IPv6: containers are refused at once, and use IPv4.
bool is_spare_family(const RoutesStatus& status, const routes::Decision& decision) {
  const auto is_ipv4_default = [](const routes::Decision& other) {
    return other.wanted.prefix == IpNet::all(Family::ipv4);
  };
  return decision.wanted.prefix == IpNet::all(Family::ipv6) &&
         std::ranges::any_of(status.decisions, is_ipv4_default);
}

// What this host has found in its kernel; empty: nothing.
std::string local_cause(const RoutesStatus& status, const routes::Decision& decision) {
  if (decision.state == RouteState::unused) return "";
  for (const auto* causes : {&status.obstacles, &status.hints}) {
    const auto found = causes->find(decision.wanted.prefix);
    if (found != causes->end()) return found->second;
  }
  return "";
}

struct ReportedCondition {
  const health::Host& host;
  const Condition& condition;
};

std::optional<ReportedCondition> find_report(const Snapshot& snapshot, ConditionCode code,
                                             PeerName subject) {
  for (const health::Host& host : snapshot.hosts) {
    if (!host.health) continue;
    for (const Condition& one : host.health->conditions) {
      if (one.code == code.text && one.subject == subject.text()) return {{host, one}};
    }
  }
  return std::nullopt;
}

// The new host does not know the old one's nickname, so it follows the report of the exit host. If
// that has lost its state too, the other hosts that remember the nickname stand in.
void add_replaced_clients(const Snapshot& snapshot, Conditions& out) {
  constexpr ConditionCode kReplaced = "exit-client-replaced"_code;
  constexpr ConditionCode kOutdated = "exit-route-outdated"_code;
  const auto text = [](const std::string& client, const std::string& exit) {
    return "the containers of " + client +
           " may bypass the exit host, because the route names an earlier host of that name; run: "
           "weave route add default via " +
           printable(exit) + " --for ";
  };
  Conditions found, unreported;
  for (const auto& [name, nickname, other_exit] : snapshot.routes.replaced_clients) {
    if (other_exit.empty()) {
      found.push_back(Condition::problem(
          kReplaced, text(nickname, snapshot.mesh.nickname) + name.text(), name.text()));
    } else if (!find_report(snapshot, kReplaced, name)) {
      unreported.push_back(
          Condition::advice(kOutdated, text(nickname, other_exit) + name.text(), name.text()));
    }
  }
  append_some(out, std::move(found), "reinstalled hosts do not use this exit host");
  append_some(out, std::move(unreported), "reinstalled hosts do not use their exit host");
  const auto uses_exit = [](const routes::Decision& route) {
    return route.is_default() && route.wanted.for_us;
  };
  if (snapshot.routes.decisions.empty() ||
      std::ranges::any_of(snapshot.routes.decisions, uses_exit))
    return;
  constexpr ConditionCode kLost = "exit-route-lost"_code;
  const PeerName self = snapshot.mesh.name;
  if (const auto exit = find_report(snapshot, kReplaced, self)) {
    out.push_back(Condition::problem(kLost, text("this host", exit->host.nickname) + self.text()));
  } else if (const auto other = find_report(snapshot, kOutdated, self)) {
    out.push_back(
        Condition::problem(kLost, other->host.nickname + " reports that " + other->condition.text));
  }
}

// A container may have no use for the subnet routes, so missing those is only advice.
void add_blocked_docker_networks(const RoutesStatus& status, Conditions& out) {
  Conditions blocked;
  for (const auto& [subnet, bridge] : status.blocked_docker_subnets) {
    blocked.push_back(Condition::advice(
        "docker-network-blocked"_code,
        "packets from Docker's network " + subnet.text() + " (" + bridge +
            ") to the mesh were dropped; if its containers need the mesh, attach them to the "
            "network weave or, with Docker 29 or newer, add the subnet to forward-from",
        subnet.text()));
  }
  append_some(out, std::move(blocked), "Docker networks");
}

void add_bypassing_containers(const RoutesStatus& status, Conditions& out) {
  const bool has_exit = std::ranges::any_of(status.decisions, &routes::Decision::is_our_exit);
  const std::string what = has_exit ? "the exit host" : "the subnet routes";
  const std::string text = " bypasses " + what +
                           ", because its default route is on another network; point that route at "
                           "the bridge (in Compose, set gw_priority: 1 on the network weave), or "
                           "make the other Docker network internal";
  Conditions found;
  for (const std::string& name : status.bypassing) {
    found.push_back(
        Condition::problem("exit-bypassed"_code, ("the container " + name).append(text), name));
    if (!has_exit) found.back().severity = Severity::advice;
  }
  append_some(out, std::move(found), "containers bypass " + what);
}

// Empty if the route works.
std::string route_failure(const RoutesStatus& status, const routes::Decision& decision) {
  if (const std::string cause = local_cause(status, decision); !cause.empty()) {
    return "does not work on this host: " + cause;
  }
  if (decision.state == RouteState::unreachable) {
    return "has no working gateway: " + gateway_problems(decision);
  }
  if (const std::string own = own_gateway_problem(decision); !own.empty()) {
    return "does not work through this host: " + own;
  }
  if (!decision.chosen) return "";
  const routes::Gateway& gateway = decision.wanted.via[*decision.chosen];
  if (gateway.reach == routes::Reach::silent) return "has no gateway that answers";
  return gateway.firewalled() ? "may not work: " + firewall_problem(gateway) : "";
}

std::string excluded_addresses(const routes::Decision& decision) {
  std::vector<std::string> out;
  out.reserve(decision.spared.size());
  for (const routes::Protected& one : decision.spared) {
    out.push_back(one.address.text() + " (" + std::string(to_string(one.role)) +
                  (decision.rejects(one) ? " on a lost network, rejected)" : ")"));
  }
  return join(out, ", ");
}

}  // namespace

std::string route_label(const routes::Decision& decision) {
  if (!decision.is_default()) return decision.wanted.prefix.text();
  return decision.wanted.prefix.family() == Family::ipv4 ? "default" : "default (IPv6)";
}

std::string route_text(const routes::Decision& decision) {
  const std::vector<routes::Gateway>& via = decision.wanted.via;
  std::vector<std::string> parts;
  if (decision.state == RouteState::unreachable) {
    parts.push_back("unreachable: " + gateway_problems(decision));
  } else if (decision.state == RouteState::gateway) {
    const std::string problem = own_gateway_problem(decision);
    parts.push_back("this host is a gateway" + (problem.empty() ? "" : ", but " + problem));
    if (decision.chosen) parts.push_back("meanwhile via " + via[*decision.chosen].label);
  } else if (decision.state != RouteState::active) {
    return "not used here: " + decision.reason;
  } else if (!decision.chosen) {
    parts.push_back("via " + decision.next_hop.value_or(IpAddr()).text() +
                    ", while a weaver restarts");
  } else {
    parts.push_back("via " + via[*decision.chosen].label);
    for (std::size_t i = 0; i < via.size(); ++i) {
      const bool silent = via[i].reach == routes::Reach::silent;
      if (!decision.problems[i].empty()) {
        parts.push_back(decision.problems[i]);
      } else if (via[i].firewalled()) {
        parts.push_back(firewall_problem(via[i]));
      } else if (silent || i != decision.chosen) {
        parts.push_back(via[i].label + (silent ? " does not answer" : " stands by"));
      }
    }
  }
  if (!decision.wanted.masquerade) parts.emplace_back("not masqueraded");
  if (!decision.spared.empty()) parts.push_back("except " + excluded_addresses(decision));
  return join(parts, "; ");
}

std::string routes_summary(const RoutesStatus& status) {
  std::vector<std::string> parts;
  for (const RouteState state : kRouteStates) {
    const std::size_t count = count_routes(status, state);
    if (count != 0) parts.push_back(std::to_string(count) + " " + std::string(to_string(state)));
  }
  return std::to_string(status.decisions.size()) + " (" + join(parts, ", ") + ")";
}

std::string status_subnet_routes(const Snapshot& snapshot) {
  std::string out;
  for (const routes::Decision& decision : snapshot.routes.decisions) {
    out += pad_right(route_label(decision), kRouteLabelWidth) + " " + route_text(decision);
    if (!decision.wanted.clients.empty()) out += "; for " + join(decision.wanted.clients, ", ");
    const std::string cause = local_cause(snapshot.routes, decision);
    out += cause.empty() ? "\n" : "; not working here: " + cause + "\n";
  }
  return out;
}

nlohmann::ordered_json subnet_routes_report(const Snapshot& snapshot) {
  using Object = nlohmann::ordered_json;
  Object out = Object::array();
  for (const routes::Decision& decision : snapshot.routes.decisions) {
    Object gateways = Object::array();
    for (std::size_t i = 0; i < decision.problems.size(); ++i) {
      const routes::Gateway& gateway = decision.wanted.via[i];
      gateways.push_back({{"Name", gateway.name.known() ? gateway.name.text() : ""},
                          {"NickName", gateway.label},
                          {"InUse", decision.chosen == i},
                          {"Problem", decision.problems[i]}});
    }
    Object excepted = Object::array();
    for (const routes::Protected& one : decision.spared)
      excepted.push_back(one.address.text());
    out.push_back({{"Prefix", decision.wanted.prefix.text()},
                   {"State", std::string(to_string(decision.state))},
                   {"Reason", decision.reason},
                   {"NextHop", decision.next_hop ? decision.next_hop->text() : ""},
                   {"Masquerade", decision.wanted.masquerade},
                   {"Gateways", std::move(gateways)},
                   {"Except", std::move(excepted)},
                   {"For", decision.wanted.clients},
                   {"Problem", local_cause(snapshot.routes, decision)}});
  }
  return out;
}

void add_route_conditions(const Snapshot& snapshot, Conditions& out) {
  const RoutesStatus& status = snapshot.routes;
  Conditions broken;
  Conditions weak;
  for (const routes::Decision& decision : status.decisions) {
    const std::string route = "the route to " + route_label(decision) + " ";
    const std::string prefix = decision.wanted.prefix.text();
    const std::string failure = route_failure(status, decision);
    if (!failure.empty() && is_spare_family(status, decision)) {
      weak.push_back(Condition::advice("exit-without-ipv6"_code, route + failure, prefix));
    } else if (!failure.empty()) {
      broken.push_back(Condition::problem("route-down"_code, route + failure, prefix));
    } else if (decision.chosen && !gateway_problems(decision).empty()) {
      weak.push_back(Condition::advice("route-standby-down"_code,
                                       route + "works, but " + gateway_problems(decision), prefix));
    }
  }
  append_some(out, std::move(broken), "routes; see weave route");
  append_some(out, std::move(weak), "routes; see weave route");
  add_replaced_clients(snapshot, out);
  add_bypassing_containers(status, out);
  add_blocked_docker_networks(status, out);
  if (status.unguarded) {
    out.push_back(Condition::advice(
        "route-unguarded"_code,
        "this host has too many kernel routes for the guard against leaks, so containers' packets "
        "can leave another way if a program changes the routing"));
  }
  for (const std::string& error : status.errors) {
    out.push_back(Condition::problem(
        "route-ignored"_code,
        "a route of the mesh is ignored: " + error + "; upgrade Weft on this host"));
  }
  if (status.key_replaced) {
    out.push_back(Condition::advice(
        "routes-old-key"_code,
        "the routes were signed by a previous admin key, so new hosts do not get them; repeat one "
        "weave route add on this host to sign them again"));
  }
}

void add_route_metrics(const RoutesStatus& status, MetricsText& out) {
  out.counter("weft_config_rejected_total",
              "Signed documents and host reports dropped for a wrong signature or lack of room.",
              status.rejected);
  out.family("weft_forward_dropped_total", "counter", "Packets dropped by the forwarding filter.");
  for (const auto& [reason, packets] : status.filter_drops)
    out.value(packets, {{"reason", reason}});
  if (status.decisions.empty()) return;
  out.family("weft_routes", "gauge", "Subnet routes and exit routes, by their state on this host.");
  for (const RouteState state : kRouteStates)
    out.value(count_routes(status, state), {{"state", std::string(to_string(state))}});
}

}  // namespace weft::daemon
