// SPDX-License-Identifier: Apache-2.0
// Polls weaver's status, for the pod's readiness and for Events about lasting problems.
#pragma once

#include <functional>
#include <optional>

#include "plugin/kube/agent/daemon_api.h"
#include "router/io/event_loop.h"

namespace weft::kube {

class MeshProbe {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(4);
  static constexpr Duration kPeriodFirst = std::chrono::milliseconds(500);
  // All peers may be down, which must not block a rollout for good.
  static constexpr Duration kPeerPatience = std::chrono::minutes(1);

  using OnConditions = std::function<void(const Conditions&)>;
  // `loop` and `daemon` outlive this.
  MeshProbe(io::EventLoop& loop, DaemonApi& daemon, OnConditions on_conditions);

  // `rejoins`: the node has been in the mesh before.
  void start(bool rejoins);
  // A rollout must not go on to the next node yet. Once false, it stays so.
  bool awaits_peer() const { return await_until_ && loop_.now() < *await_until_; }

 private:
  void look();

  io::EventLoop& loop_;
  DaemonApi& daemon_;
  OnConditions on_conditions_;
  io::Timer timer_;
  std::optional<TimePoint> await_until_;
};

}  // namespace weft::kube
