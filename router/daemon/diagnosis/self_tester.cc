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
  const std::string bridge = setup_().bridge;
  if (const auto plugged = port_->plug_in(bridge); !plugged)
    log(LogLevel::warning, "host", "the self-test has no port yet: " + to_string(plugged.error()));
  awaits_container_ = trace::has_no_containers(bridge);
}

void SelfTester::start() {
  started_ = true;
  if (!awaits_container_) start_round();
}

void SelfTester::on_links_changed() {
  if (!awaits_container_ || trace::has_no_containers(setup_().bridge)) return;
  awaits_container_ = false;
  if (started_) start_round();
}

void SelfTester::start_round() {
  helper_.run([this, port = port_, setup = setup_(), schedule = schedule_] {
    return [this, result = port->run_round(setup, schedule.seed(), schedule.traces())] {
      on_round(result);
    };
  });
}

void SelfTester::on_round(const trace::SelfTestResult& result) {
  const std::vector<std::string> before = codes_of(conditions());
  timer_.arm(loop_.now() + schedule_.on_round(result));
  if (codes_of(conditions()) == before) return;
  if (conditions().empty()) return log(LogLevel::info, "host", "the self-test passes");
  log(LogLevel::warning, "host", conditions().front().text);
}

}  // namespace weft::daemon
