// SPDX-License-Identifier: Apache-2.0
// Runs the rounds of the self-test on a helper thread, and holds the condition that they raise.
#pragma once

#include <functional>
#include <memory>

#include "router/io/event_loop.h"
#include "router/io/helper_thread.h"
#include "router/trace/core/self_test.h"

namespace weft::trace {
class TestPort;
}

namespace weft::daemon {

class SelfTester {
 public:
  // `loop` outlives this.
  SelfTester(io::EventLoop& loop, std::uint64_t seed, std::function<trace::SelfTestSetup()> setup);

  // Call it once weaver has set up the host's firewall: an earlier round would test the old rules.
  void start();
  // At boot, the runtimes start after weaver, so the first round waits for the first container.
  void on_links_changed();
  Conditions conditions() const {
    return awaits_container_ ? Conditions() : schedule_.conditions();
  }

 private:
  void start_round();
  void on_round(const trace::SelfTestResult& result);

  io::EventLoop& loop_;
  std::function<trace::SelfTestSetup()> setup_;
  trace::SelfTestSchedule schedule_;
  bool started_ = false;
  bool awaits_container_ = false;
  std::shared_ptr<trace::TestPort> port_;  // a running round may outlive this object
  io::Timer timer_;
  io::HelperThread helper_;
};

}  // namespace weft::daemon
