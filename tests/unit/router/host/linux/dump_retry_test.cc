// SPDX-License-Identifier: Apache-2.0
// How often an interrupted netlink dump is tried. tests/netns/interface_churn_test.py has the
// kernel interrupt real ones.
#include "router/host/linux/dump_retry.h"

#include <cerrno>

#include <doctest/doctest.h>

using namespace weft;
using namespace weft::linux_net;
using namespace std::chrono_literals;

namespace {

// The number of attempts at a dump that fails so many times.
int dump_attempts(int failures, int sys_errno = EAGAIN) {
  int attempts = 0;
  const auto dumped = retry_dump([&]() -> Result<> {
    if (++attempts > failures) return {};
    return Error{.code = Errc::system, .sys_errno = sys_errno, .what = "cannot list"};
  });
  CHECK(dumped.has_value() == (attempts > failures));
  return attempts;
}

}  // namespace

TEST_CASE("dump retry: without patience, as on the control thread, it gives up at once") {
  CHECK(dump_attempts(2) == 3);
  CHECK(dump_attempts(100) == kImmediateDumpAttempts);
}

TEST_CASE("dump retry: patience covers only interruptions, and ends with its scope") {
  {
    const DumpPatience patience(1min);
    CHECK(dump_attempts(kImmediateDumpAttempts + 1) == kImmediateDumpAttempts + 2);
    CHECK(dump_attempts(100, EPERM) == 1);
  }
  CHECK(dump_attempts(100) == kImmediateDumpAttempts);
}

TEST_CASE("dump retry: all dumps share the patience") {
  const DumpPatience patience(1ms);
  CHECK(dump_attempts(100) == kImmediateDumpAttempts + 1);
  CHECK(dump_attempts(100) == kImmediateDumpAttempts);
}
