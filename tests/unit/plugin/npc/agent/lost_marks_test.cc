// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/lost_marks.h"

#include <doctest/doctest.h>

using namespace weft;
using namespace weft::npc;
using std::chrono::seconds;

TEST_CASE("lost marks: a single increase is counted, but is no problem") {
  LostMarks marks;
  const TimePoint start{seconds(100)};
  marks.on_counted(start, 4);
  marks.on_counted(start + seconds(1), 4);
  CHECK_FALSE(marks.ongoing());
  marks.on_counted(start + LostMarks::kMemory, 5);
  CHECK_FALSE(marks.ongoing());
  CHECK(marks.total() == 5);
}

TEST_CASE("lost marks: repeated increases are a problem until the counter has rested") {
  LostMarks marks;
  const TimePoint start{seconds(100)}, last = start + seconds(20);
  marks.on_counted(start, 1);
  marks.on_counted(last, 2);
  CHECK(marks.ongoing());
  marks.on_counted(last + LostMarks::kMemory - seconds(1), 2);
  CHECK(marks.ongoing());
  marks.on_counted(last + LostMarks::kMemory, 2);
  CHECK_FALSE(marks.ongoing());
}

TEST_CASE("lost marks: the total survives a reset of the kernel's counter") {
  LostMarks marks;
  const TimePoint start{seconds(100)};
  marks.on_counted(start, 10);
  marks.on_counted(start + seconds(1), 3);
  CHECK(marks.total() == 13);
}
