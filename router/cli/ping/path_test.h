// SPDX-License-Identifier: Apache-2.0
// The steps of `weave ping --from`: name, route, neighbor, reach and size. They send from inside
// the container, and only a request that has failed is traced.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "router/cli/ping/loss_locator.h"

namespace weft::cli {

struct PingTarget {
  std::string name;        // or an address, or NAMESPACE/POD
  std::uint16_t port = 0;  // 0: ICMP

  // TARGET, TARGET:PORT or [IPV6]:PORT
  static std::optional<PingTarget> parse(const std::string& text);
};

enum class StepState : std::uint8_t { ok, skipped };

struct PathTest {
  const Context& context;
  TraceClient& mesh;
  const PingSource& source;
  PingTarget target;
  int count = 0;  // of flows
  std::function<void(const std::string& step, StepState, const std::string& text)> on_step;
};

struct FailedStep {
  std::string step;
  LocatedLoss loss;
};

// Nothing: the path works. A Failure: the test could not run.
Result<std::optional<FailedStep>, Failure> test_path(const PathTest& test);

}  // namespace weft::cli
