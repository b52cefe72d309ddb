// SPDX-License-Identifier: Apache-2.0
// Reports this node's state to the API server: the condition NetworkUnavailable, the address of its
// bridge, and Events.
#pragma once

#include <optional>
#include <string>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/machines.h"
#include "plugin/kube/core/events.h"
#include "plugin/kube/core/node_condition.h"
#include "plugin/kube/core/objects.h"

namespace weft::kube {

class NodeStatus {
 public:
  // Minimum time between attempts to write the condition, and between changes of its reason alone.
  static constexpr Duration kRetry = std::chrono::seconds(5);
  static constexpr Duration kReasonPeriod = std::chrono::seconds(60);

  struct Pod {
    std::string name_space, name, uid;  // empty: not known, and Events are on the node alone
  };
  NodeStatus(io::EventLoop& loop, Machines& machines, const std::string& node, Pod pod, Rng& rng,
             Log log);

  void on_state(const NetworkState& state);
  // Takes the API server's copy of the node: somebody else may have changed the condition.
  void on_node(const Node& node);
  void event(const EventText& text);
  // Why the API server does not take the node's state; empty: it does, or did not answer.
  const std::string& refusal() const { return refusal_; }
  // Whether the kubelet reports no CNI configuration, long after ours was written.
  bool runtime_lacks_network() const;
  std::optional<bool> up() const { return state_ ? std::optional(state_->up) : std::nullopt; }

 private:
  void write();
  void on_answer(const HttpResponse& response);
  void send(std::optional<EventRequest> event);

  io::EventLoop& loop_;
  Log log_;
  Machines& machines_;
  std::string node_;
  Pod pod_;
  Events events_;
  io::Timer retry_;   // of the condition
  io::Timer unsaid_;  // Events
  std::optional<NetworkState> state_;
  TimePoint changed_at_;
  TimePoint sent_at_;
  std::string refusal_;
  bool plugin_not_ready_ = false;
  bool written_ = false;
  bool writing_ = false;
};

}  // namespace weft::kube
