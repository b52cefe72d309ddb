// SPDX-License-Identifier: Apache-2.0
// Readiness probe of weave-npc, which enforces NetworkPolicy from a container beside ours. While it
// is not ready, no new pod gets a network.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "router/io/event_loop.h"
#include "router/io/http_caller.h"

namespace weft::kube {

class PolicyProbe {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(2);
  // A restart takes less, and pods wait for two seconds by themselves.
  static constexpr Duration kPatience = std::chrono::seconds(5);

  // Called with the first complaint after a time without any.
  using OnComplaint = std::function<void(const std::string&)>;
  // `loop` outlives this. Probes at once and then each period.
  PolicyProbe(io::EventLoop& loop, const std::string& socket, OnComplaint on_complaint);
  // Why not; empty: it is ready.
  const std::string& trouble() const { return trouble_; }
  // Problems that it reports though it is ready: policies may not be in force.
  const std::vector<std::string>& complaints() const { return complaints_; }
  const std::vector<std::string>& advice() const { return advice_; }

 private:
  void look();
  void on_status(std::string_view status);
  void on_answer(const std::string& why);

  io::EventLoop& loop_;
  OnComplaint on_complaint_;
  io::HttpCaller caller_;
  io::Timer timer_;
  TimePoint well_at_;
  std::optional<TimePoint> current_at_;  // when it last followed the API server
  std::string trouble_ = "weave-npc has not answered yet";
  std::vector<std::string> complaints_, advice_;
};

}  // namespace weft::kube
