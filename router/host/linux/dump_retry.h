// SPDX-License-Identifier: Apache-2.0
// Retries of netlink dumps. The kernel marks a dump as interrupted (NLM_F_DUMP_INTR) if its objects
// change while it is read, which lasts for seconds when a runtime starts many containers.
#pragma once

#include <chrono>
#include <functional>

#include "base/result.h"

namespace weft::linux_net {

// Attempts that follow one another without a pause. An event loop can afford no more than these.
inline constexpr int kImmediateDumpAttempts = 5;

// While it exists, the dumps of this thread also pause and try again, for `total` in all. It
// belongs to the thread, like the network namespace, because dumps are made by many functions that
// open their own sockets. Use it in commands and at startup, never around an event loop.
class DumpPatience {
 public:
  explicit DumpPatience(std::chrono::milliseconds total);
  DumpPatience(const DumpPatience&) = delete;
  DumpPatience& operator=(const DumpPatience&) = delete;
  ~DumpPatience();

 private:
  std::chrono::steady_clock::duration outer_;
};

// Calls `dump` until it returns anything but EAGAIN, or the attempts and the patience run out.
Result<> retry_dump(const std::function<Result<>()>& dump);

}  // namespace weft::linux_net
