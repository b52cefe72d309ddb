// SPDX-License-Identifier: Apache-2.0
// Composition of the agent. It starts weaver once three things are settled: the seed of the address
// ring, whether the node may be taken over, and the password. From then on it follows the cluster's
// nodes and keeps this node's network served.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "crypto/sodium_rng.h"
#include "plugin/kube/agent/daemon_api.h"
#include "plugin/kube/agent/host_setup.h"
#include "plugin/kube/agent/leader_elector.h"
#include "plugin/kube/agent/machine_of.h"
#include "plugin/kube/agent/mesh_probe.h"
#include "plugin/kube/agent/mesh_upkeep.h"
#include "plugin/kube/agent/node_network.h"
#include "plugin/kube/agent/node_status.h"
#include "plugin/kube/agent/notices.h"
#include "plugin/kube/agent/options.h"
#include "plugin/kube/agent/password_source.h"
#include "plugin/kube/agent/policy_probe.h"
#include "plugin/kube/agent/policy_watch.h"
#include "plugin/kube/agent/problems.h"
#include "plugin/kube/agent/service_export.h"
#include "plugin/kube/agent/service_range_poll.h"
#include "plugin/kube/agent/state_file.h"
#include "plugin/kube/agent/supervisor.h"
#include "plugin/kube/core/seed.h"
#include "plugin/kube/core/troubles.h"

namespace weft::kube {

class Agent {
 public:
  // `loop` and `elector` outlive this. `environment` is for weaver, "NAME=value".
  Agent(io::EventLoop& loop, AgentOptions options, std::vector<std::string> environment,
        LeaderElector& elector, Log log);

  // Runs until another is to serve or weaver is given up. Returns the exit code.
  int run();
  // After run(): the state of another cluster was set aside, so a new Agent must take over.
  bool starts_over() const { return is_state_foreign_ && exit_code_ == 0; }

  // For the status pages.
  const AgentOptions& options() const { return options_; }
  const Machines& machines() const { return machines_; }
  const NodeNetwork& network() const { return network_; }
  const Supervisor& supervisor() const { return supervisor_; }
  Role role() const { return elector_.role(); }
  ListWatch::Status nodes() const { return mesh_.nodes(); }
  std::optional<Reclaim::Status> reclaim() const { return mesh_.reclaim(); }
  // The reason why weaver is not started yet; empty: it is.
  std::string waiting_for() const;
  std::vector<Problem> problems() const;
  Conditions advice() const;
  // Sentences for weaver's status: the problems, and why weaver is not started or pods are not
  // served. Unenforced policies are left out if the operator has allowed them.
  Conditions notices() const;
  // Why new pods cannot be served; empty: they can.
  std::string not_ready() const;

 private:
  NodeNetwork::Handlers network_handlers();
  Supervisor::Handlers supervisor_handlers();
  MeshUpkeep::Handlers mesh_handlers();
  PolicyWatch::Handlers policy_handlers();
  PasswordSource::Handlers password_handlers();

  // Handling of the API server's side (agent_cluster.cc).
  void on_effect(const Effect& effect);
  void on_own_node(const Node& node);
  void ask_report();
  void ask_if_replaced();
  void on_conditions(const Conditions& conditions);
  void report_waiting();
  void report_state(const NetworkState& state);
  void report_exit();
  void on_report(const std::optional<std::string>& text);

  // Start and supervision of weaver (agent.cc).
  void start_machines(PeerName own);
  void on_takeover_news(const TakeoverDecision& decision, bool turned);
  void on_seed_decided(const SeedDecided& decided);
  void on_state_confirmed(const std::string& cluster);
  void on_foreign_state();
  bool leave_cluster();
  void start_reclaim();
  void on_service_ranges();
  std::vector<std::string> current_arguments() const;
  void launch_if_settled();
  void launch();
  bool discard_state();
  std::optional<PeerName> own_name() const;
  void on_daemon_up();
  void on_state(bool up, const std::string& why);
  void on_signal(int number);
  void look_at_leadership();
  void store(const AgentState& state);
  void note(LogLevel level, const EventText& text);

  io::EventLoop& loop_;
  AgentOptions options_;
  std::vector<std::string> environment_;
  LeaderElector& elector_;
  Log log_;
  crypto::SodiumRng rng_;
  StateFile state_file_;
  AgentState state_;
  Machines machines_;
  DaemonApi daemon_;
  DaemonApi trust_;  // the same weaver's trust.sock
  NodeStatus status_;
  HostSetup host_;
  NodeNetwork network_;
  std::optional<PolicyProbe> policy_probe_;  // if weave-npc is expected
  Notifier notifier_;
  std::unique_ptr<io::HttpServer> stand_in_;  // until weaver is started
  Supervisor supervisor_;
  io::Timer leadership_timer_;
  io::Timer waiting_timer_;
  io::Timer replacement_timer_;
  MeshProbe mesh_probe_;
  MeshUpkeep mesh_;
  PolicyWatch policies_;
  PasswordSource password_;
  std::optional<MachineOf<Seed>> seed_;
  std::optional<ServiceRangePoll> services_;  // if weaver needs their range
  std::optional<ServiceExport> export_;       // if the operator has asked for it
  std::vector<std::string> arguments_;        // weaver's, without that range; empty: not started
  Troubles troubles_;
  std::optional<SeedDecided> seeding_;
  std::string identity_;          // of weaver; empty: not known, or it has none
  std::string password_trouble_;  // as last reported
  std::string pod_cidr_advice_;   // likewise
  std::optional<PeerName> own_;   // of the weaver that was started
  bool is_state_confirmed_ = false;
  bool is_state_foreign_ = false;
  bool launched_ = false;
  bool stopping_ = false;
  // Why pods are not served, for long enough to set the node's condition; empty: they are.
  struct NotServed {
    std::string why;
    bool is_problem = false;  // problems() already includes it
  };
  NotServed not_served_;
  int exit_code_ = 0;
};

}  // namespace weft::kube
