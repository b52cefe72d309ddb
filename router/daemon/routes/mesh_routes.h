// SPDX-License-Identifier: Apache-2.0
// Masquerading, subnet routes and exit hosts on this host: gathers what router/routes decides on,
// has the plan installed, and reports the result to the other hosts.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "router/daemon/routes/attached_routes.h"
#include "router/daemon/routes/route_installer.h"
#include "router/daemon/routes/route_settings.h"
#include "router/daemon/routes/route_surroundings.h"
#include "router/daemon/state/route_memory.h"
#include "router/daemon/status/snapshot.h"
#include "router/routes/planner.h"

namespace weft::dataplane {
class Dataplane;
}
namespace weft::gossip {
class Node;
}

namespace weft::daemon {

class Control;
class Engine;
class MeshConfig;
class StateWriter;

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
    std::function<bool()> closed;  // see routes::Inputs
  };
  MeshRoutes(Parts parts, const RouteMemory& memory);

  // Installs the first plan.
  Result<void, Failure> start();
  // Call it after the bridge's part, which must be repaired first. Outlives `watcher`.
  void watch(host_watch::HostWatcher& watcher);
  // Otherwise, status() has the counts of the table's last periodic check.
  void read_drop_counters();
  RoutesStatus status() const;
  const std::vector<routes::Decision>& decisions() const { return planner_.decisions(); }
  // Fails only for IPv4. The watcher reports a kernel without NAT for IPv6.
  Result<void, Failure> update_nat();
  void on_ring_change();
  // Deletes the routes that override an interface without a carrier: nothing would when it returns.
  void on_stop() const;

 private:
  bool read_list();
  void on_timer();
  host_watch::Finding restore();
  host_watch::Finding follow_bridges();
  void set_bridges(HostBridges bridges);
  // Decides again; returns whether anything that it depends on has changed.
  bool decide();
  RoutePlan make_plan() const;
  host_watch::Finding install();
  routes::Inputs gather_inputs() const;
  void store_memory();
  bool read_containers();
  void report_applied();
  void take_bridge_address();
  void log_changes();

  Parts parts_;
  FilterCounters counters_;
  RouteInstaller installer_;
  ProxyAddresses proxies_;
  SurroundingsReader reader_;
  AttachedRoutes attached_routes_;
  routes::Planner planner_;
  host_watch::HostWatcher* watcher_ = nullptr;
  RouteMemory stored_memory_;
  std::optional<crypto::Signature> signature_;  // of the planner's document; none: not read yet
  std::uint64_t guests_revision_ = 0;
  std::vector<std::string> errors_;  // in the document
  std::optional<rules::Mode> access_;
  RouteSurroundings around_;
  HostBridges bridges_;
  // Docker's bridges: as it has last listed them, and by their names while it does not answer.
  std::set<std::string> docker_listed_, docker_guessed_;
  std::map<IpNet, std::string> obstacles_;  // see RoutesStatus
  bool unguarded_ = false;
  std::vector<std::string> bypassing_;
  std::vector<IpNet> routeless_;
  std::vector<routes::Decision> logged_;
  // What discovery was last told to avoid: the arguments of routes::captures().
  std::vector<IpNet> avoided_;
  std::vector<routes::OwnRoute> avoided_beside_;
  std::vector<std::string> failures_;  // of the last installation
  bool idle_ = false;                  // there are no routes or rules, and nothing is left of them
  bool awaits_address_ = false;
  bool awaited_options_ = false;
  TimePoint address_at_;  // not before
  io::Timer timer_;
};

}  // namespace weft::daemon
