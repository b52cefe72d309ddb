// SPDX-License-Identifier: Apache-2.0
// Keeps weaver's mesh equal to the cluster's nodes: whom it connects to, who belongs to it, and
// whose addresses are taken over. The core's machines decide; here their orders go to weaver.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "plugin/kube/agent/daemon_api.h"
#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/machine_of.h"
#include "plugin/kube/core/events.h"
#include "plugin/kube/core/list_watch.h"
#include "plugin/kube/core/mesh_members.h"
#include "plugin/kube/core/mesh_report.h"
#include "plugin/kube/core/peers.h"
#include "plugin/kube/core/reclaim.h"

namespace weft::kube {

class MeshUpkeep {
 public:
  struct Config {
    std::string node;                      // ours
    std::vector<std::string> named_peers;  // by the operator
    std::string join_policy;               // see MeshMembers
    std::string name_space;                // of ConfigMap and Lease
    std::set<std::string> remote_nodes;    // see Peers
  };
  struct Handlers {
    std::function<void(const Node&)> on_node;
    std::function<void(LogLevel, const EventText&)> note;  // log and Event
    std::function<void(std::set<std::string>)> store_remote_nodes;
    Log log;
  };
  // The two ways to weaver: its API, and trust.sock.
  struct Weaver {
    DaemonApi& api;
    DaemonApi& trust;
  };
  // `machines`, `rng` and `weaver` outlive this.
  MeshUpkeep(Machines& machines, Rng& rng, Weaver weaver, Config config, Handlers handlers);

  void start(TimePoint now, Effects& out) { nodes_->start(now, out); }
  // Changes of the list of nodes.
  void on_upsert(const Upsert& upsert);
  void on_deleted(const std::string& name);
  void on_synced();

  void on_passwords(std::vector<std::string> passwords);
  // Takes addresses over from here on; weaver is being started.
  void start_reclaim(PeerName own, WallOffset wall);
  void on_encrypted() { peers_->on_encrypted(); }
  void on_daemon_up();
  void on_conditions(const Conditions& conditions);
  void on_report(MeshReport report);
  // Connect, Forget, RemovePeer and Admit.
  void carry_out(const Effect& effect);

  ListWatch::Status nodes() const { return nodes_->status(); }
  std::optional<Reclaim::Status> reclaim() const;
  // The peers for weaver's command line; none: the list of nodes is not known yet.
  std::optional<std::vector<std::string>> peers() const;
  // The addresses of nodes whose network has never been up.
  std::set<IpAddr> starting() const;

 private:
  void choose_addresses(const MeshReport& report);
  void remove_peer(PeerName peer);

  Machines& machines_;
  Rng& rng_;
  Weaver weaver_;
  Config config_;
  Handlers handlers_;
  MachineOf<ListWatch> nodes_;
  MachineOf<Peers> peers_;
  MachineOf<MeshMembers> members_;
  std::optional<MachineOf<Reclaim>> reclaim_;  // once weaver is started
  std::set<std::string> names_;
  std::multimap<std::string, IpAddr> starting_;
};

}  // namespace weft::kube
