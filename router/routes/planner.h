// SPDX-License-Identifier: Apache-2.0
// Turns the list of routes, and what is known of this host and the others, into a decision for each
// route, this host's report as a gateway, and what to store.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "router/routes/failover.h"
#include "router/routes/route_list.h"
#include "router/routes/route_memory.h"

namespace weft::routes {

struct MeshHost {
  std::string nickname;  // empty: it is not in the topology
  bool gossip_reaches = false;
  Reach frames_reach = Reach::unreachable;
  std::optional<trust::GatewayFacts> facts{};
};

struct Inputs {
  Host host;
  // Where peers were seen. One that connected through a route of the mesh shows no other way there.
  std::vector<Protected> seen_peers{};
  std::map<PeerName, MeshHost> hosts{};  // including this one
  std::function<std::string(PeerName)> last_nickname{};
  std::function<bool(PeerName)> has_departed{};
  trust::GatewayFacts kernel{};  // all but `unreached`
  bool closed = false;           // this host drops the traffic of others
  // The next hops of the mesh's routes in the kernel, which an earlier run may have left.
  std::map<IpNet, IpAddr> installed{};
};

class Planner {
 public:
  // Loading the access rules or renewing a lease at a start takes less.
  static constexpr std::chrono::seconds kClosedReportedAfter{3};

  Planner(TimePoint now, PeerName self, std::string nickname, RouteMemory memory);

  // A signed route wins over a configured one for the same prefix.
  void set_routes(TimePoint now, std::vector<RouteLine> signed_lines,
                  const std::vector<RouteLine>& configured, TaggedHosts tagged);
  // Returns whether the decisions may have changed. Their timers need several calls a second.
  bool update(TimePoint now, Inputs inputs);

  const std::vector<RouteLine>& lines() const { return lines_; }
  const Host& host() const { return host_; }
  const std::vector<Decision>& decisions() const { return decisions_; }
  // Discovery must not dial these, or a link would run inside itself. See captures().
  const std::vector<IpNet>& routed_prefixes() const { return routed_prefixes_; }
  // None: this host is no gateway.
  const std::optional<trust::GatewayFacts>& report() const { return report_; }
  // The state and gateway of each line: docs/wire/config.md.
  Bytes applied_detail() const;
  // By prefix: why this gateway does not serve it.
  const std::map<IpNet, std::string>& hints() const { return hints_; }
  // The hosts that have the nickname of an absent client of an exit host.
  struct ReplacedClient {
    std::string nickname;
    std::string other_exit;  // the route's gateways; empty: this host is one of them
  };
  std::map<PeerName, ReplacedClient> replaced_clients() const;
  const RouteMemory& memory() const { return memory_; }

 private:
  // What is known of the way that a connection to a peer inside a route's prefix takes.
  struct Connection {
    enum class Way : std::uint8_t { unknown, own_route, default_route };
    Way way = Way::unknown;
    TimePoint since;  // when it appeared, or last had a route of the host's own
  };

  bool is_self(const std::string& text) const;
  PeerName find_host(const std::string& text) const;
  std::vector<PeerName> namesakes_of_absent(PeerName name) const;
  std::string label_of(const std::string& text);
  std::string client_label(const std::string& text);
  Gateway gateway(const std::string& text);
  bool may_serve(TimePoint now, const RouteLine& line, const std::string& text) const;
  void expand_lines(TimePoint now);
  Host protected_host(TimePoint now);
  void ignore_connections_over_own_routes(TimePoint now, Host& host);
  void mark_lan_peers(Host& host);
  std::optional<std::size_t> choose_exit_line();
  std::vector<Wanted> wanted(TimePoint now);
  void report_as_gateway(TimePoint now, std::vector<Wanted>& wanted);

  PeerName self_;
  std::string nickname_;
  RouteMemory memory_, previous_memory_;
  TimePoint open_at_;  // when the host was last seen not to be closed
  TaggedHosts tagged_;
  Inputs inputs_;
  Failover failover_;
  // These four have an element for each line.
  std::vector<RouteLine> lines_, expanded_;
  std::vector<TimePoint> added_at_;
  std::vector<std::size_t> first_decision_;
  Host host_;
  std::map<IpAddr, Connection> connections_;
  std::vector<Decision> decisions_;
  std::vector<IpNet> routed_prefixes_;
  std::optional<trust::GatewayFacts> report_;
  std::map<IpNet, std::string> hints_;
};

}  // namespace weft::routes
