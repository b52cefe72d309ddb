// SPDX-License-Identifier: Apache-2.0
// Drives the core: arms its timer, carries out its steps in the kernel, and repairs the tables when
// somebody else has deleted or changed them.
#pragma once

#include <functional>
#include <optional>

#include "plugin/kube/agent/log.h"
#include "plugin/npc/agent/histogram.h"
#include "plugin/npc/agent/kernel.h"
#include "plugin/npc/agent/sync_clock.h"
#include "plugin/npc/core/node_policy.h"
#include "router/host/linux/nft_watch.h"
#include "router/io/event_loop.h"
#include "router/io/readable_fd.h"

namespace weft::npc {

class Enforcer {
 public:
  struct Handlers {
    std::function<void(const Notice&)> on_notice;
    std::function<void(const Announcement&)> on_announcement;  // for the other nodes
    // The kernel has been changed; `taken`: what was allowed may be forbidden now.
    std::function<void(bool taken)> on_changed;
  };
  struct Counters {
    std::uint64_t errors = 0;
    std::optional<TimePoint> last_sync;
    Histogram sync;  // from an event to the kernel
  };

  // `loop` outlives this.
  Enforcer(io::EventLoop& loop, const NodePolicyOptions& options, Kernel kernel,
           linux_net::NftWatch watch, kube::Log log, Handlers handlers);

  // Tells the core something. The resulting steps are carried out when they are due.
  template <class Input>
  auto tell(Input input) {
    struct Arming {
      Enforcer& enforcer;
      std::optional<TimePoint> due;
      ~Arming() {
        enforcer.clock_.on_event(enforcer.loop_.now(), due, enforcer.policy_.next_deadline());
        enforcer.arm();
      }
    };
    const Arming afterwards{*this, policy_.next_deadline()};
    return input(policy_, loop_.now());
  }
  // Carries out what is due now. Returns whether the kernel has all of it.
  bool act();
  // Removes the tables until resume().
  Result<> stop();
  void resume();

  const NodePolicy& policy() const { return policy_; }
  Kernel& kernel() { return kernel_; }
  const Counters& counters() const { return counters_; }
  bool stopped() const { return stopped_; }
  // Why the kernel does not have what it should; empty: it has.
  const std::string& trouble() const { return trouble_; }
  // Whether that has lasted for some seconds.
  bool keeps_failing() const;
  // Who changed the tables, while they are not repaired; empty: they are as they should be.
  std::string open_because() const;
  // For how long others' changes were in force, up to now.
  Duration open_time() const;

 private:
  void arm();
  bool update_kernel();
  Result<void, Failure> carry_out(const Step& step);
  void on_refused(const Failure& why);
  void on_tables();
  void note_repaired();

  io::EventLoop& loop_;
  kube::Log log_;
  Handlers handlers_;
  Kernel kernel_;
  linux_net::NftWatch watch_;
  NodePolicy policy_;
  io::Timer timer_;
  io::ReadableFd readable_;
  Counters counters_;
  SyncClock clock_;
  std::optional<TimePoint> changed_since_, troubled_since_;  // the former by somebody else
  std::string changed_by_;
  Duration open_{0};
  TimePoint not_before_;
  std::string trouble_;
  bool stopped_ = false;
};

}  // namespace weft::npc
