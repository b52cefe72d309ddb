// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/sync_clock.h"

#include <doctest/doctest.h>

using namespace weft;
using namespace weft::npc;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("sync clock: an event that changes nothing here does not start it") {
  SyncClock clock;
  const TimePoint start{seconds(100)};
  const TimePoint check = start + seconds(30);  // the core looks at the kernel now and then
  clock.on_event(start, check, check);
  clock.on_event(start + seconds(12), check, start + seconds(12) + milliseconds(20));
  clock.on_event(start + seconds(12) + milliseconds(10), start + seconds(12) + milliseconds(20),
                 start + seconds(12) + milliseconds(20));
  CHECK(clock.on_update(start + seconds(12) + milliseconds(50), true) == milliseconds(50));
  CHECK_FALSE(clock.on_update(start + seconds(13), true));
}

TEST_CASE("sync clock: an update without steps was no change, and the next one starts over") {
  SyncClock clock;
  const TimePoint start{seconds(100)};
  clock.on_event(start, std::nullopt, start + milliseconds(20));
  CHECK_FALSE(clock.on_update(start + milliseconds(20), false));
  clock.on_event(start + seconds(5), std::nullopt, start + seconds(5));
  CHECK(clock.on_update(start + seconds(6), true) == seconds(1));
}
