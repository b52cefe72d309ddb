// SPDX-License-Identifier: Apache-2.0
// Runs `weave-npc --mesh` as a child process, which compiles the access rules so that the control
// thread need not. Restarts it if it exits or hangs, and serves it the view of the mesh.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <sys/types.h>

#include "base/bytes.h"
#include "router/daemon/access/agent_process.h"
#include "router/io/event_loop.h"
#include "router/io/http.h"

namespace weft::daemon {

class RulesAgent {
 public:
  // `loop` outlives this. `on_change` is called when the two queries below may have
  // another answer.
  RulesAgent(io::EventLoop& loop, const Options& options, std::function<void()> on_change);
  RulesAgent(const RulesAgent&) = delete;
  RulesAgent& operator=(const RulesAgent&) = delete;
  // Ends the child. The kernel keeps its tables.
  ~RulesAgent();

  // The first call starts the child.
  void set_view(Bytes view);
  // GET /access-rules/view
  void serve(const std::shared_ptr<io::HttpExchange>& exchange);

  // Whether a child has taken a view since this was made.
  bool has_followed() const { return followed_; }
  // Why it does not enforce the view; empty: it does, or is starting.
  const std::string& problem() const { return problem_; }

 private:
  void tend();
  void start();
  void end_child();
  void answer();
  void set_problem(std::string problem);

  io::EventLoop& loop_;
  AgentProcess process_;
  std::function<void()> on_change_;
  Bytes view_;
  std::uint64_t edition_ = 0;
  std::shared_ptr<io::HttpExchange> waiting_;
  bool running_ = false;
  TimePoint start_at_{};  // not before
  TimePoint heard_at_{};
  TimePoint tended_at_{};
  bool followed_ = false;
  std::string problem_;
  io::Timer timer_;
};

}  // namespace weft::daemon
