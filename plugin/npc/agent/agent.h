// SPDX-License-Identifier: Apache-2.0
// Composition of weave-npc. Input from the API server, the CNI plugin and the kernel goes to the
// core; its results go to the kernel, the log and the cluster's Events.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "crypto/sodium_rng.h"
#include "plugin/kube/core/events.h"
#include "plugin/npc/agent/blocked_ports.h"
#include "plugin/npc/agent/bridge_switch.h"
#include "plugin/npc/agent/cluster_objects.h"
#include "plugin/npc/agent/connection_cutter.h"
#include "plugin/npc/agent/deny_log.h"
#include "plugin/npc/agent/enforcer.h"
#include "plugin/npc/agent/mesh_news.h"
#include "plugin/npc/agent/options.h"
#include "plugin/npc/agent/saved_policies.h"
#include "plugin/npc/agent/weave_rules.h"

namespace weft::npc {

// The kernel interfaces that the agent uses, in the calling thread's network namespace.
struct KernelParts {
  Kernel kernel;
  linux_net::NftWatch watch;
  linux_net::FlowTable flows;
  static Result<KernelParts> open();
};

class Agent {
 public:
  // `loop` outlives this.
  Agent(io::EventLoop& loop, Options options, KernelParts parts, kube::Log log);

  // The CNI plugin waits for the result, which is a success once the pod's policies are in force.
  using OnAdmitted = std::function<void(const Result<void, Failure>&)>;
  void admit(const Attachment& attachment, const OnAdmitted& done);
  void forget(const std::string& interface);
  // Call before this program ends in good order.
  void save() { saved_.save(); }
  // Removes the tables until a weave-npc starts on this node, which calls switch_on().
  Result<> switch_off();
  void switch_on();

  const Options& options() const { return options_; }
  const Enforcer& enforcer() const { return enforcer_; }
  const ConnectionCutter& cutter() const { return cutter_; }
  // Reads the kernel's counters.
  const BlockedPorts& count_blocked();
  std::uint64_t packets(Table table, std::string_view chain);
  std::uint64_t log_lost() const { return log_lost_; }
  std::vector<DenyLog::Refused> refused() const { return denials_.refused(loop_.now()); }
  // Reasons why the known policies are not in force, one sentence each.
  std::vector<std::string> problems() const;
  // Reasons why our copy of the policies is not the API server's.
  std::vector<std::string> behind() const { return objects_.problems(); }
  // Why new pods cannot be admitted; empty: they can.
  std::string not_ready() const;

 private:
  Readiness attach(const Attachment& attachment);
  void settle(const OnAdmitted& done);
  void on_object(Kind kind, const std::string& key, const kube::Json& object);
  void on_deleted(Kind kind, const std::string& key);
  void on_synced(Kind kind);
  void look_at_ports();
  void open_deny_log();
  void on_denied();
  void on_notice(const Notice& notice);
  void send(std::optional<kube::EventRequest> event);
  std::vector<std::string> problems_of_kernel() const;

  io::EventLoop& loop_;
  Options options_;
  kube::Log log_;
  crypto::SodiumRng rng_;
  Enforcer enforcer_;
  ConnectionCutter cutter_;
  BridgeSwitch bridge_;
  ClusterObjects objects_;
  SavedPolicies saved_;
  MeshNews mesh_news_;
  kube::Events events_;
  io::Timer unsaid_, ports_timer_, log_timer_;
  WeaveRules weave_rules_;
  std::set<Kind> synced_;  // by the API server, since the start
  DenyLog denials_;
  std::optional<linux_net::PacketLog> packet_log_;
  std::unique_ptr<io::ReadableFd> denied_;
  std::uint64_t log_lost_ = 0;
  std::string log_problem_, ports_problem_;
  bool weaves_runs_ = false;  // Weave's weave-npc: it reads the same log
  BlockedPorts blocked_;
};

}  // namespace weft::npc
