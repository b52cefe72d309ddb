// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/diagnosis/self_tester.h"

#include <utility>

#include "router/daemon/control/log.h"
#include "router/trace/test_port.h"

namespace weft::daemon {

SelfTester::SelfTester(io::EventLoop& loop, std::uint64_t seed,
                       std::function<trace::SelfTestSetup()> setup)
    : loop_(loop),
      setup_(std::move(setup)),
      schedule_(seed),
      port_(std::make_shared<trace::TestPort>()),
      timer_(loop, [this] { start_round(); }),
      helper_(loop) {
  if (const auto plugged = port_->plug_in(setup_().bridge); !plugged)
    log(LogLevel::warning, "host", "the self-test has no port yet: " + to_string(plugged.error()));
  timer_.arm(loop_.now() + trace::SelfTestSchedule::kInterval);
}

void SelfTester::start_round() {
  helper_.run([this, port = port_, setup = setup_(), schedule = schedule_] {
    return [this, failure = port->run_round(setup, schedule.seed(), schedule.traces())] {
      on_round(failure);
    };
  });
}

void SelfTester::on_round(const std::optional<trace::SelfTestFailure>& failure) {
  const bool was_broken = !conditions().empty();
  timer_.arm(loop_.now() + schedule_.on_round(failure));
  if (was_broken && conditions().empty()) log(LogLevel::info, "host", "the self-test passes again");
  if (!was_broken && !conditions().empty())
    log(LogLevel::warning, "host", conditions().front().text);
}

}  // namespace weft::daemon
