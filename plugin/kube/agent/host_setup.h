// SPDX-License-Identifier: Apache-2.0
// Installs the CNI plugin on the host, tries it, and checks the kernel settings that pods need.
// Repeats this every few minutes, since others may change all of it.
#pragma once

#include <functional>
#include <string>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/options.h"
#include "plugin/kube/agent/problems.h"
#include "plugin/kube/core/events.h"
#include "router/io/event_loop.h"

namespace weft::kube {

class HostSetup {
 public:
  struct Handlers {
    std::function<void(LogLevel, const EventText&)> note;  // log and Event
    Log log;
  };
  // `loop` and `options` outlive this.
  HostSetup(io::EventLoop& loop, const AgentOptions& options, Handlers handlers);

  void run();
  // Call it once it is settled that nothing enforces NetworkPolicy on this node.
  void on_unenforced();
  const Findings& findings() const { return findings_; }
  // Why runtimes must not be pointed to the plugin yet; empty: nothing.
  const std::string& obstacle() const { return findings_.of(Problem::Source::plugin); }
  bool chain_has_cni_1_1() const { return chain_has_cni_1_1_; }

 private:
  void on_timer();
  std::string missing_text() const;
  void install();
  void check_kernel();
  void remove_policies();

  io::EventLoop& loop_;
  const AgentOptions& options_;
  Handlers handlers_;
  io::Timer timer_;
  TimePoint run_at_{};
  Findings findings_;
  bool unenforced_ = false;
  bool has_kernel_options_ = false;  // or they cannot be checked
  bool chain_has_cni_1_1_ = false;
};

}  // namespace weft::kube
