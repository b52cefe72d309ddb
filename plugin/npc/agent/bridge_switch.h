// SPDX-License-Identifier: Apache-2.0
// Keeps br_netfilter on for the pods' bridge: without it, policies do not see frames between pods.
#pragma once

#include <string>

#include "plugin/kube/agent/log.h"
#include "router/io/event_loop.h"

namespace weft::npc {

class BridgeSwitch {
 public:
  // `loop` outlives this. Checks at once and then each second.
  BridgeSwitch(io::EventLoop& loop, std::string bridge, kube::Log log);
  // From now on frames of IPv6, too. Until a pod has IPv6, they are left as the host has them.
  void need_ipv6();
  // Why frames between pods do not pass the firewall; empty: they do, or there is no bridge yet.
  const std::string& problem() const { return problem_; }

 private:
  void look();

  io::EventLoop& loop_;
  std::string bridge_;
  kube::Log log_;
  io::Timer timer_;
  std::string problem_, said_;
  bool ipv6_ = false;
};

}  // namespace weft::npc
