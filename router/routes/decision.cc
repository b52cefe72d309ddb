// SPDX-License-Identifier: Apache-2.0
#include "router/routes/decision.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/tag_name.h"
#include "base/text.h"
#include "router/routes/prefixes.h"

namespace weft::routes {
namespace {

bool is_gateway(const Wanted& wanted) {
  return std::ranges::any_of(wanted.via, &Gateway::self);
}

// A next hop must be on the link.
std::optional<IpAddr> address_of(const Gateway& gateway, Family family, const Host& host) {
  if (!gateway.facts) return std::nullopt;
  for (const IpAddr& address : gateway.facts->addresses) {
    const auto is_near = [&address](const IpNet& own) {
      return own.contains(address) && own.addr() != address;
    };
    if (address.family() == family && std::ranges::any_of(host.bridge_addresses, is_near)) {
      return address;
    }
  }
  return std::nullopt;
}

std::string problem_of(const Gateway& gateway, const IpNet& prefix, const Host& host) {
  const std::string& label = gateway.label;
  const bool ipv4 = prefix.family() == Family::ipv4;
  if (!gateway.name.known() && !tag_in(label).empty()) return "no other host has " + label;
  if (!gateway.name.known()) return "no single host of the mesh is called " + label;
  if (gateway.reach == Reach::unreachable) {
    return gateway.replaced
               ? "the route names an earlier host called " + label + "; repeat weave route add"
               : label + " is unreachable";
  }
  if (!gateway.facts) {
    return label + " has not reported that it is a gateway; check weave status there";
  }
  if (std::ranges::count(gateway.facts->unreached, prefix) != 0) {
    return label + " has no working route to " + prefix.text() +
           "; check ip route and weave status there";
  }
  if (gateway.facts->blocked) return label + " does not forward; check weave status there";
  if (!(ipv4 ? gateway.facts->forwards_ipv4 : gateway.facts->forwards_ipv6)) {
    // Turning on IPv6 forwarding alone can remove that host's default route.
    return label + (ipv4 ? " does not forward; there, run: sysctl -w net.ipv4.ip_forward=1"
                         : " does not forward IPv6; weave status there prints the command");
  }
  if (gateway.facts->addresses.empty()) return label + " has no address on its bridge yet";
  if (gateway.self || address_of(gateway, prefix.family(), host)) return "";
  if (host.bridge_addresses.empty()) {
    return "this host has no address on its bridge yet; if that lasts, run weave expose "
           "--no-forward";
  }
  return "the bridges of " + label +
         " and this host have no addresses in a common subnet; run weave expose --no-forward on "
         "both";
}

void choose_gateway(Decision& out) {
  const Wanted& wanted = out.wanted;
  std::tuple best(Reach::unreachable, false, false);
  for (std::size_t i = 0; i < wanted.via.size(); ++i) {
    if (!out.problems[i].empty()) continue;
    const auto& address = out.addresses[i];
    const std::tuple rank(wanted.via[i].reach, !wanted.via[i].firewalled(),
                          address == wanted.next_hop);
    if (rank <= best) continue;
    best = rank;
    out.chosen = i;
    out.next_hop = address;
  }
  if (wanted.hold && wanted.next_hop && out.next_hop != wanted.next_hop) {
    out.chosen.reset();
    out.next_hop = wanted.next_hop;
  }
  out.state = out.next_hop ? State::active : State::unreachable;
}

// Containers go on using the host's DNS servers, proxy and cloud metadata service.
void plan_default(Decision& out, const std::vector<Wanted>& all, const Host& host) {
  const Family family = out.wanted.prefix.family();
  out.pieces = {out.wanted.prefix};
  out.bypass = host.ranges;
  if (const auto link_local = IpNet::parse("169.254.0.0/16")) out.bypass.push_back(*link_local);
  for (const Protected& one : host.protect) {
    const bool is_service = one.role == Role::dns_server || one.role == Role::proxy;
    const IpNet single = IpNet::single(one.address);
    if (!is_service || one.address.family() != family || has_specific_route(host, single)) continue;
    out.bypass.push_back(single);
    out.spared.push_back(one);
  }
  for (const Wanted& other : all) {
    if (is_gateway(other) && other.prefix.prefix_len() != 0) out.bypass.push_back(other.prefix);
  }
  std::erase_if(out.bypass, [family](const IpNet& net) { return net.family() != family; });
}

// Returns why the host's own way wins; empty if it does not.
std::string plan_prefix(Decision& out, const std::vector<Wanted>& all, const Host& host) {
  const IpNet& prefix = out.wanted.prefix;
  if (has_specific_route(host, prefix)) {
    const std::string& device = covering_route(host.routes, prefix)->device;
    return "this host has its own route" + (device.empty() ? "" : ", on " + device);
  }
  if (subtract(prefix, host.ranges).empty()) return "it is within the containers' range";
  std::vector<IpNet> holes = host.ranges;
  for (const Protected& one : host.protect) {
    const IpNet single = IpNet::single(one.address);
    if (!prefix.contains(one.address) || has_specific_route(host, single)) continue;
    // The connection shows that the default route leads to that network.
    if (one.role == Role::connected_peer) {
      out.spared.clear();
      return "this host is connected to a peer there, at " + one.address.text();
    }
    holes.push_back(single);
    out.spared.push_back(one);
  }
  for (const Wanted& other : all) {
    if (other.prefix != prefix && covers(prefix, other.prefix)) holes.push_back(other.prefix);
  }
  out.pieces = subtract(prefix, holes);
  // A piece would beat a shorter route of the host's.
  std::erase_if(out.pieces, [&](const IpNet& piece) { return has_specific_route(host, piece); });
  if (!out.pieces.empty()) return "";
  return out.spared.empty() ? "other routes cover all of it"
                            : "it is this host's " + std::string(to_string(out.spared[0].role));
}

bool lacks_carrier(const OwnRoute& route) {
  return !route.usable && !route.rejects;
}

bool is_unplugged_from(const IpNet& prefix, const Host& host) {
  return has_specific_route(host, prefix) && lacks_carrier(*covering_route(host.routes, prefix));
}

// Like plan_prefix(), for a host that has lost its own way to the network.
std::string plan_detour(Decision& out, const std::vector<Wanted>& all, Host host) {
  const IpNet& prefix = out.wanted.prefix;
  const bool shadowed = std::ranges::any_of(
      host.routes, [&](const OwnRoute& route) { return route.to == prefix && !route.rejects; });
  std::erase_if(host.routes, lacks_carrier);
  // Its connections over that network have not timed out yet.
  for (Protected& one : host.protect) {
    if (one.role == Role::connected_peer) one.role = Role::peer;
  }
  if (std::string reason = plan_prefix(out, all, host); !reason.empty()) return reason;
  // The kernel goes on using a route whose interface has no carrier, unless another is longer.
  const auto half = IpNet::make(prefix.first(), prefix.prefix_len() + 1U);
  if (shadowed && half && out.pieces.front() == prefix) {
    out.pieces = {*half, subtract(prefix, {*half}).front()};
  }
  return "";
}

bool has_lost_network(const Wanted& wanted) {
  return std::ranges::any_of(wanted.via, [&](const Gateway& gateway) {
    return gateway.self && gateway.facts &&
           std::ranges::count(gateway.facts->unreached, wanted.prefix) != 0;
  });
}

Decision decide_one(const Wanted& wanted, const std::vector<Wanted>& all, const Host& host) {
  Decision out{.wanted = wanted};
  const Family family = wanted.prefix.family();
  for (const Gateway& gateway : wanted.via) {
    out.problems.push_back(problem_of(gateway, wanted.prefix, host));
    out.addresses.push_back(out.problems.back().empty() ? address_of(gateway, family, host)
                                                        : std::nullopt);
  }
  if (is_gateway(wanted)) {
    if (!out.is_default() && has_lost_network(wanted)) plan_detour(out, all, host);
    if (host.accepts && !out.pieces.empty()) choose_gateway(out);
    out.state = State::gateway;
    return out;
  }
  if (!wanted.for_us) {
    out.reason = "it is for other hosts";
  } else if (!host.accepts) {
    out.reason = "accept-routes is off";
  } else if (std::ranges::count(host.ranges, family, &IpNet::family) == 0) {
    out.reason = "this host has no " + std::string(to_string(family)) + " range for containers";
  } else if (out.is_default()) {
    plan_default(out, all, host);
  } else {
    out.reason = is_unplugged_from(wanted.prefix, host) ? plan_detour(out, all, host)
                                                        : plan_prefix(out, all, host);
    if (!out.reason.empty()) out.state = State::local;
  }
  if (!out.pieces.empty()) choose_gateway(out);
  return out;
}

}  // namespace

std::string_view to_string(Role role) {
  constexpr std::array<std::string_view, 5> kNames{"peer", "peer", "peer", "DNS server", "proxy"};
  return kNames.at(static_cast<std::size_t>(role));
}

std::string_view to_string(State state) {
  constexpr std::array<std::string_view, 5> kNames{"unused", "active", "gateway", "unreachable",
                                                   "local"};
  return kNames.at(static_cast<std::size_t>(state));
}

// The host goes on dialing a peer on a lost LAN, but containers' packets for it would be sent
// unencrypted by the default route. They may still need it as their DNS server or proxy.
bool Decision::rejects(const Protected& one) const {
  return one.role == Role::lan_peer &&
         std::ranges::count(spared, one.address, &Protected::address) == 1;
}

std::vector<Decision> decide(const std::vector<Wanted>& wanted, const Host& host) {
  std::vector<Decision> out;
  out.reserve(wanted.size());
  for (const Wanted& one : wanted)
    out.push_back(decide_one(one, wanted, host));
  return out;
}

std::vector<IpNet> without_nested(const Decision& outer, const std::vector<Decision>& all) {
  const IpNet& prefix = outer.wanted.prefix;
  std::vector<IpNet> holes;
  for (const Decision& inner : all) {
    const IpNet& other = inner.wanted.prefix;
    if (!outer.is_default() && other != prefix && covers(prefix, other)) holes.push_back(other);
  }
  return subtract(prefix, holes);
}

const OwnRoute* covering_route(const std::vector<OwnRoute>& routes, const IpNet& prefix) {
  const auto rank = [](const OwnRoute& route) {
    return std::pair(route.to.prefix_len(), route.usable);
  };
  const OwnRoute* best = nullptr;
  for (const OwnRoute& route : routes) {
    if (covers(route.to, prefix) && (best == nullptr || rank(route) > rank(*best))) best = &route;
  }
  return best;
}

// A wider route that rejects is there to catch what has no better route, as for private ranges.
bool has_specific_route(const Host& host, const IpNet& prefix) {
  const OwnRoute* route = covering_route(host.routes, prefix);
  return route != nullptr && !is_catch_all(route->to) && !(route->rejects && route->to != prefix);
}

bool captures(const std::vector<IpNet>& pieces, const std::vector<OwnRoute>& routes,
              const IpAddr& address) {
  const auto piece =
      std::ranges::find_if(pieces, [&](const IpNet& one) { return one.contains(address); });
  if (piece == pieces.end()) return false;
  const OwnRoute* own = covering_route(routes, IpNet::single(address));
  return own == nullptr || own->to.prefix_len() < piece->prefix_len();
}

std::string proxy_host(std::string_view url) {
  url = trim(url);
  if (const auto scheme = url.find("://"); scheme != std::string_view::npos) {
    url.remove_prefix(scheme + 3);
  }
  if (const auto user = url.rfind('@'); user != std::string_view::npos) url.remove_prefix(user + 1);
  if (url.starts_with('[')) return std::string(url.substr(1, url.find(']') - 1));
  return std::string(url.substr(0, url.find_first_of(":/")));
}

}  // namespace weft::routes
