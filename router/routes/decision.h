// SPDX-License-Identifier: Apache-2.0
// Decides what one host does with the mesh's subnet routes: whether it uses each, through which
// gateway, and which addresses stay outside it. router/daemon/routes/mesh_routes.h carries it out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "gossip/trust/report_fields.h"

namespace weft::routes {

enum class Reach : std::uint8_t {
  unreachable,
  silent,  // it has stopped answering, and may be gone
  reachable,
};

struct Gateway {
  PeerName name;      // unknown: no single host has the nickname
  std::string label;  // for people
  bool self = false;
  Reach reach = Reach::unreachable;
  std::optional<trust::GatewayFacts> facts{};  // none: it has sent no report
  bool replaced = false;                       // it is absent, and another host has its nickname
  bool awaited = false;                        // it is absent, but a weaver may only be restarting
  // It is the last resort: its firewall may have rules of its own that let the packets pass.
  bool firewalled() const { return facts && facts->firewalled; }
  friend bool operator==(const Gateway&, const Gateway&) = default;
};

struct Wanted {
  IpNet prefix;  // of length 0: the default route of containers
  std::vector<Gateway> via;
  bool for_us = true;  // false: a default route for other hosts
  bool masquerade = true;
  // The gateway in use. It stays while it works, because a change breaks masqueraded connections.
  std::optional<IpAddr> next_hop{};
  bool hold = false;  // it stays in any case, because a weaver is restarting: see Failover
  std::vector<std::string> clients{};  // of a default route, for people
  friend bool operator==(const Wanted&, const Wanted&) = default;
};

// A route of the main table that is not the mesh's.
struct OwnRoute {
  IpNet to;
  std::string device;
  bool usable = true;  // false: it rejects, or its device has no carrier
  bool rejects = false;
  bool forwards = true;  // what arrives on its device
  int link = 0;          // its device's index; 0: it has none, or several
  friend bool operator==(const OwnRoute&, const OwnRoute&) = default;
};

enum class Role : std::uint8_t {
  connected_peer,
  peer,
  lan_peer,  // a peer that this host last reached by a route other than the default route
  dns_server,
  proxy,
};
std::string_view to_string(Role role);

// An address that this host must go on reaching without the overlay.
struct Protected {
  IpAddr address;
  Role role = Role::peer;
  friend auto operator<=>(const Protected&, const Protected&) = default;
};

struct Host {
  bool accepts = true;
  std::vector<IpNet> ranges;            // of containers, one for each family that they have
  std::vector<IpNet> bridge_addresses;  // with their subnets
  std::vector<OwnRoute> routes;
  std::vector<Protected> protect;
  friend bool operator==(const Host&, const Host&) = default;
};

// The numbers are in hosts' reports.
enum class State : std::uint8_t {
  unused = 0,
  active = 1,
  gateway = 2,      // this host is one
  unreachable = 3,  // no gateway works, so packets are rejected
  local = 4,        // this host has its own way there
};
std::string_view to_string(State state);

struct Decision {
  Wanted wanted;
  State state = State::unused;
  std::string reason;                            // for `unused` and `local`
  std::vector<std::string> problems;             // by gateway: why it cannot be used; empty: it can
  std::vector<std::optional<IpAddr>> addresses;  // by gateway; none: it cannot be used
  std::optional<std::size_t> chosen;             // among the gateways
  std::optional<IpAddr> next_hop;
  // The prefix without what must stay outside it; these are installed. A default route is in a
  // table of its own, where `bypass` leads back to the main table. A gateway has pieces only while
  // it has lost the network.
  std::vector<IpNet> pieces, bypass;
  std::vector<Protected> spared;  // inside the prefix, and not routed

  bool is_default() const { return wanted.prefix.prefix_len() == 0; }
  bool is_our_exit() const { return is_default() && !pieces.empty(); }
  // Whether containers' packets for one of `spared` are rejected.
  bool rejects(const Protected& one) const;
};

// One decision for each, in their order.
std::vector<Decision> decide(const std::vector<Wanted>& wanted, const Host& host);

// The part of a subnet route's prefix that no longer route has; all of a default route's.
std::vector<IpNet> without_nested(const Decision& outer, const std::vector<Decision>& all);

// The longest of `routes` that covers all of `prefix`; null if there is none.
const OwnRoute* covering_route(const std::vector<OwnRoute>& routes, const IpNet& prefix);
// A default route, or one of the two halves by which VPN clients override it.
inline bool is_catch_all(const IpNet& to) {
  return to.prefix_len() <= 1;
}
// Whether the host has a route to all of `prefix`, other than a default route.
bool has_specific_route(const Host& host, const IpNet& prefix);
// Whether the host's own packets to `address` enter the overlay by one of `pieces`.
bool captures(const std::vector<IpNet>& pieces, const std::vector<OwnRoute>& routes,
              const IpAddr& address);

// The host in the value of a variable such as https_proxy; empty if there is none.
std::string proxy_host(std::string_view url);

}  // namespace weft::routes
