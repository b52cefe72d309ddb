// SPDX-License-Identifier: Apache-2.0
// The logic of the self-test: which frames a host sends across its own bridge, what a failure
// means, and when it becomes a condition.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/condition.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "router/trace/core/summary.h"

namespace weft::trace {

struct SelfTestSetup {
  std::string bridge;
  std::vector<IpNet> subnets{};
  std::vector<IpNet> in_use{};  // by this host's containers, now or at any moment
  std::optional<Endpoint> dns_server{};
  bool tests_routing = true;
};

struct SelfCheck {
  enum class Goal : std::uint8_t {
    mesh,  // weaver reads the frame from the overlay's port, and writes it back
    gateway,
    dns,
  };
  Goal goal = Goal::mesh;
  Probe probe;
  RequestSpec request;
};

// The frames' IP addresses are any that are not local. Nobody announces or answers them.
std::vector<SelfCheck> plan_self_checks(const SelfTestSetup& setup, const Device& bridge, Rng& rng);

struct SelfTestFailure {
  std::string subject{};
  std::string text{};  // empty: it was not traced
};

// Also if there is nothing to test.
struct SelfTestPassed {};

// The test could not run, or could not tell why a frame was lost.
struct SelfTestInconclusive {
  std::string reason;
};

using SelfTestResult = std::variant<SelfTestPassed, SelfTestFailure, SelfTestInconclusive>;

// For a check that has failed under a trace. It passes if Weft has closed the path on purpose,
// which other conditions report.
SelfTestResult explain_self_check(const SelfCheck& check, Sightings seen, Surroundings around);

class SelfTestSchedule {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::chrono::seconds kRetry{2};
  // So many failures in a row outlast weaver's own repairs.
  static constexpr int kFailuresNeeded = 5;
  // A trace changes the ruleset, so a lasting failure is explained again only this often.
  static constexpr int kFailuresPerTrace = 15;

  // Its condition is self-test-pending until the first verdict.
  explicit SelfTestSchedule(std::uint64_t seed);

  // For the next round. Addresses and ports change after a failure, so that a rule about only some
  // of them raises no alarm.
  std::uint64_t seed() const { return seed_; }
  bool traces() const { return (failures_ + 1) % kFailuresPerTrace == kFailuresNeeded; }

  // Returns the time until the next round.
  Duration on_round(const SelfTestResult& result);
  const Conditions& conditions() const { return conditions_; }

 private:
  std::uint64_t seed_;
  int failures_ = 0;
  int inconclusive_ = 0;  // rounds since the last verdict
  Conditions conditions_;
};

}  // namespace weft::trace
