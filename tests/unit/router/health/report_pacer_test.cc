// SPDX-License-Identifier: Apache-2.0
#include "router/health/report_pacer.h"

#include <functional>

#include <doctest/doctest.h>

namespace weft::health {
namespace {

using namespace std::chrono_literals;

HostHealth health_with(bool problem, const std::string& subject = "") {
  if (!problem) return {};
  return {.conditions = {Condition::problem("route-down"_code, "down", subject)}};
}

struct PacedHost {
  explicit PacedHost(std::size_t hosts) : host_count(hosts) {}

  // Returns the number of reports.
  int run(Duration time, const std::function<HostHealth(int second)>& health_at) {
    int count = 0;
    for (const TimePoint end = now + time; now < end; now += check_interval(host_count)) {
      const HostHealth health = health_at(static_cast<int>(now.time_since_epoch() / 1s));
      if (!pacer.on_check(now, health, host_count)) continue;
      sent = health;
      ++count;
    }
    return count;
  }
  int run(Duration time, bool problem) {
    return run(time, [problem](int) { return health_with(problem); });
  }

  std::size_t host_count;
  ReportPacer pacer{1};
  TimePoint now{1h};
  HostHealth sent;
};

}  // namespace

TEST_CASE("report pacer: a change is sent within four seconds, and nothing else is") {
  PacedHost host(14);
  CHECK(host.run(1s, false) == 1);
  for (const bool problem : {true, false, true, false}) {
    CHECK(host.run(4s, problem) == 1);
    CHECK(host.sent.has_problem() == problem);
  }
  CHECK(host.run(2s, true) == 0);
  CHECK(host.run(1h, false) == 0);
}

TEST_CASE("report pacer: however all hosts flap, each receives under seven reports a second") {
  for (const std::size_t host_count : {14U, 200U, 5000U}) {
    for (const int period : {3, 7, 45}) {
      PacedHost host(host_count);
      const auto flaps = [period](int second) {
        HostHealth health = health_with(second / period % 2 == 0, std::to_string(second));
        health.containers = static_cast<std::uint32_t>(second);
        return health;
      };
      host.run(1h, flaps);
      const auto reports = static_cast<std::size_t>(host.run(10h, flaps));
      CHECK(reports * host_count < 7UL * 36'000);
      CHECK(reports <= 3601);
    }
  }
}

TEST_CASE("report pacer: a host that flaps is never left looking healthy, and recovers in 20 s") {
  PacedHost host(14);
  for (int i = 0; i < 100; ++i) {
    host.run(4s, false);
    host.run(4s, true);
    CHECK(host.sent.has_problem());
  }
  host.run(21s, false);
  CHECK_FALSE(host.sent.has_problem());
}

TEST_CASE("report pacer: containers that come and go do not delay a problem or its end") {
  PacedHost host(14);
  const auto churn = [](bool problem) {
    return [problem](int second) {
      HostHealth health = health_with(problem);
      health.containers = static_cast<std::uint32_t>(second);
      return health;
    };
  };
  CHECK(host.run(10min, churn(false)) > 50);
  host.run(4s, churn(true));
  CHECK(host.sent.has_problem());
  host.run(4s, churn(false));
  CHECK_FALSE(host.sent.has_problem());
}

}  // namespace weft::health
