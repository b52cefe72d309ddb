// SPDX-License-Identifier: Apache-2.0
#include "router/routes/decision.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/text.h"

namespace weft::routes {
namespace {

bool covers(const IpNet& outer, const IpNet& inner) {
  return outer.prefix_len() <= inner.prefix_len() && outer.contains(inner.addr());
}

// `prefix` without the holes, as the fewest prefixes.
std::vector<IpNet> subtract(const IpNet& prefix, const std::vector<IpNet>& holes) {
  std::vector<IpNet> pieces;
  std::vector<IpNet> open{prefix};
  while (!open.empty()) {
    const IpNet net = open.back();
    open.pop_back();
    if (std::ranges::any_of(holes, [&](const IpNet& hole) { return covers(hole, net); })) continue;
    if (std::ranges::none_of(holes, [&](const IpNet& hole) { return net.overlaps(hole); })) {
      pieces.push_back(net);
      continue;
    }
    for (const IpAddr& end : {net.last(), net.first()}) {
      if (const auto half = IpNet::make(end, net.prefix_len() + 1U)) open.push_back(half->subnet());
    }
  }
  return pieces;
}

bool has_specific_route(const Host& host, const IpNet& prefix) {
  const OwnRoute* route = covering_route(host.routes, prefix);
  return route != nullptr && !is_catch_all(route->to);
}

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
  if (!gateway.name.known()) return "no single host of the mesh is called " + label;
  if (gateway.reach == Reach::unreachable) return label + " is unreachable";
  if (!gateway.facts) {
    return label + " has not reported that it is a gateway; check weave status there";
  }
  if (std::ranges::count(gateway.facts->unreached, prefix) != 0) {
    return label + " has no working route to " + prefix.text() + "; check ip route there";
  }
  if (!(ipv4 ? gateway.facts->forwards_ipv4 : gateway.facts->forwards_ipv6)) {
    return label + " does not forward; there, run: sysctl -w " +
           (ipv4 ? "net.ipv4.ip_forward=1" : "net.ipv6.conf.all.forwarding=1");
  }
  if (gateway.facts->addresses.empty()) return label + " has no address on its bridge yet";
  if (gateway.self || address_of(gateway, prefix.family(), host)) return "";
  return "the bridges of " + label +
         " and this host have no addresses in a common subnet; run weave expose on both";
}

void choose_gateway(Decision& out, const Host& host) {
  const Wanted& wanted = out.wanted;
  std::tuple best(Reach::unreachable, false, false);
  for (std::size_t i = 0; i < wanted.via.size(); ++i) {
    if (!out.problems[i].empty()) continue;
    const auto address = address_of(wanted.via[i], wanted.prefix.family(), host);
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

Decision decide_one(const Wanted& wanted, const std::vector<Wanted>& all, const Host& host) {
  Decision out{.wanted = wanted};
  for (const Gateway& gateway : wanted.via)
    out.problems.push_back(problem_of(gateway, wanted.prefix, host));
  const Family family = wanted.prefix.family();
  if (is_gateway(wanted)) {
    out.state = State::gateway;
  } else if (!wanted.for_us) {
    out.reason = "it is for other hosts";
  } else if (!host.accepts) {
    out.reason = "accept-routes is off";
  } else if (std::ranges::count(host.ranges, family, &IpNet::family) == 0) {
    out.reason = "this host has no " + std::string(to_string(family)) + " range for containers";
  } else if (out.is_default()) {
    plan_default(out, all, host);
  } else {
    out.reason = plan_prefix(out, all, host);
    if (!out.reason.empty()) out.state = State::local;
  }
  if (!out.pieces.empty()) choose_gateway(out, host);
  return out;
}

}  // namespace

std::string_view to_string(Role role) {
  constexpr std::array<std::string_view, 4> kNames{"peer", "peer", "DNS server", "proxy"};
  return kNames.at(static_cast<std::size_t>(role));
}

std::string_view to_string(State state) {
  constexpr std::array<std::string_view, 5> kNames{"unused", "active", "gateway", "unreachable",
                                                   "local"};
  return kNames.at(static_cast<std::size_t>(state));
}

std::vector<Decision> decide(const std::vector<Wanted>& wanted, const Host& host) {
  std::vector<Decision> out;
  out.reserve(wanted.size());
  for (const Wanted& one : wanted)
    out.push_back(decide_one(one, wanted, host));
  return out;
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
