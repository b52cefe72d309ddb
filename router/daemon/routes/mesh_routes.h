// SPDX-License-Identifier: Apache-2.0
// Masquerading, subnet routes and exit hosts on this host: gathers what router/routes decides on,
// has the plan installed, and reports the result to the other hosts.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "router/daemon/edges/host_network.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/routes/attached_routes.h"
#include "router/daemon/routes/route_installer.h"
#include "router/daemon/routes/route_settings.h"
#include "router/routes/failover.h"
#include "router/routes/route_list.h"

namespace weft::daemon {

class MeshRoutes {
 public:
  struct Parts {  // all of them outlive this
    const Options& options;
    io::EventLoop& loop;
    Engine& engine;
    const peer::Peer& peer;
    const gossip::Node& node;
    DockerService& docker;
    const dataplane::Dataplane& dataplane;
    MeshConfig& config;
    const HostNetwork& network;
    Control& control;
    std::vector<std::uint16_t> udp_ports;  // weaver's
    StateWriter& state;
    std::function<bool()> closed;  // to other hosts, until the access rules are loaded
  };
  MeshRoutes(Parts parts, const RouteMemory& memory);

  // Installs the first plan.
  Result<void, Failure> start();
  // Call it after the bridge's part, which must be repaired first. Outlives `watcher`.
  void watch(host_watch::HostWatcher& watcher);
  RoutesStatus status() const;
  const std::vector<routes::Decision>& decisions() const { return decisions_; }
  // Fails only for IPv4. The watcher reports a kernel without NAT for IPv6.
  Result<void, Failure> update_nat();
  void on_ring_change();

 private:
  struct Line {
    routes::RouteLine route;
    TimePoint since;
  };
  using Reaches = std::map<PeerName, routes::Reach>;

  bool read_list();
  void on_timer();
  host_watch::Finding restore();
  // Decides again; returns whether anything that it depends on has changed.
  bool decide();
  RoutePlan make_plan() const;
  host_watch::Finding install();
  routes::Host this_host(Reaches& reaches) const;
  std::vector<routes::Wanted> wanted(const routes::Host& host, const Reaches& reaches);
  std::string label_of(const std::string& text);
  std::vector<RoutesStatus::ReplacedClient> replaced_clients() const;
  std::vector<PeerName> namesakes_of_absent(PeerName name) const;
  std::string client_label(const std::string& text);
  bool is_blocked();
  void store_memory();
  PeerName find_host(const std::string& text) const;
  routes::Gateway gateway(const std::string& text, const Reaches& reaches);
  void report_as_gateway(std::vector<routes::Wanted>& wanted);
  bool read_containers();
  void report_applied();
  void take_bridge_address();
  void log_changes(const std::vector<routes::Decision>& next) const;

  Parts parts_;
  RouteInstaller installer_;
  ProxyAddresses proxies_;
  SurroundingsReader reader_;
  AttachedRoutes attached_routes_;
  routes::Failover failover_;
  host_watch::HostWatcher* watcher_ = nullptr;
  RouteMemory memory_, stored_memory_;
  TimePoint open_at_;                           // when the host was last seen not to be closed
  std::optional<crypto::Signature> signature_;  // of the document in `lines_`; none: not read yet
  std::uint64_t guests_revision_ = 0;
  std::vector<Line> lines_;          // the document's, then those of --routes
  std::vector<std::string> errors_;  // in the document
  std::optional<rules::Mode> access_;
  RouteSurroundings around_;
  std::map<IpNet, std::string> obstacles_, hints_;  // see RoutesStatus
  bool unguarded_ = false;
  std::vector<std::string> bypassing_;
  std::vector<IpNet> routeless_;
  std::set<IpNet> served_by_name_;  // and not by a tag
  std::vector<routes::Wanted> wanted_;
  std::vector<std::size_t> first_of_line_;  // in `wanted_` and `decisions_`
  routes::Host host_;
  std::vector<routes::Decision> decisions_;
  std::vector<IpNet> avoided_;  // by discovery, unless one of the next is more specific
  std::vector<routes::OwnRoute> avoided_beside_;
  std::vector<std::string> failures_;  // of the last installation
  bool idle_ = false;                  // there are no routes or rules, and nothing is left of them
  bool awaits_address_ = false;
  bool awaited_options_ = false;
  TimePoint address_at_;  // not before
  io::Timer timer_;
};

}  // namespace weft::daemon
