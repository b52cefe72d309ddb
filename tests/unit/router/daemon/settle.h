// SPDX-License-Identifier: Apache-2.0
// Runs an event loop until a helper thread's result has come.
#pragma once

#include <chrono>
#include <functional>

#include <doctest/doctest.h>

#include "router/daemon/state/state_writer.h"

namespace weft::daemon::test {

inline void wait_until(io::EventLoop& loop, const std::function<bool()>& condition) {
  const TimePoint end = loop.now() + std::chrono::seconds(60);
  do {
    REQUIRE(loop.now() < end);
    loop.run_for(std::chrono::milliseconds(1));
  } while (!condition());
}

// Returns whether everything is stored.
inline bool settle(io::EventLoop& loop, const StateWriter& state) {
  // Twice: what the first commit's result causes is written, too.
  for (int round = 0; round < 2; ++round) {
    bool earlier_work_done = false;
    loop.post([&earlier_work_done] { earlier_work_done = true; });
    wait_until(loop, [&] { return earlier_work_done && !state.busy(); });
  }
  return state.problem().empty();
}

}  // namespace weft::daemon::test
