// SPDX-License-Identifier: Apache-2.0
// Enforces access rules in one mode, for as long as there are any. Destroying it leaves the
// kernel's tables in force.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "plugin/npc/agent/agent.h"
#include "plugin/npc/agent/lost_marks.h"
#include "plugin/npc/core/mesh_compiler.h"
#include "router/host/linux/change_monitor.h"

namespace weft::npc {

class MeshSession {
 public:
  struct Parts {
    KernelParts kernel;
    linux_net::NftWatch guards;
    linux_net::ChangeMonitor links;
    static Result<Parts> open();
  };

  // `loop` outlives this.
  MeshSession(io::EventLoop& loop, NodePolicyOptions options, Parts parts, const kube::Log& log);

  void on_mesh(std::shared_ptr<const MeshRules> mesh);
  const NodePolicyOptions& options() const { return options_; }
  Enforcer& enforcer() { return enforcer_; }
  ConnectionCutter& cutter() { return cutter_; }
  const LostMarks& lost_marks() const { return lost_marks_; }
  // Why the rules are not in force as written, one sentence each.
  std::vector<std::string> problems() const;

 private:
  void look_soon();
  void look_at_ports();
  Result<std::vector<PodPort>> find_ports();
  void count_unmarked();

  io::EventLoop& loop_;
  NodePolicyOptions options_;
  Enforcer enforcer_;
  ConnectionCutter cutter_;
  BridgeSwitch bridge_;
  linux_net::NftWatch guards_;
  linux_net::ChangeMonitor links_;
  io::ReadableFd on_guards_, on_links_;
  io::Timer ports_timer_, marks_timer_;
  LostMarks lost_marks_;
  bool soon_ = false;
  // As last seen, by interface index: deleted anti-spoofing rules must not make a port a router.
  std::map<int, std::vector<IpAddr>> guarded_;
  std::string ports_problem_;
};

}  // namespace weft::npc
