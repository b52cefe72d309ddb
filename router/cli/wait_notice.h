// SPDX-License-Identifier: Apache-2.0
// What to say while a request takes long: weaver answers requests for addresses when there are any,
// and knows what they wait for.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "base/time_point.h"

namespace weft::cli {

// Sentences about waiting requests, from weaver's report as JSON: a line each. Empty: none waits.
std::string awaited(std::string_view report);

// Calls `notify` once, on a thread of its own, unless it is destroyed before `patience` has passed.
class WaitNotice {
 public:
  WaitNotice(Duration patience, std::function<void()> notify);
  WaitNotice(const WaitNotice&) = delete;
  WaitNotice& operator=(const WaitNotice&) = delete;
  ~WaitNotice();  // waits until `notify` has returned

 private:
  std::mutex mutex_;
  std::condition_variable done_changed_;
  bool done_ = false;
  std::thread thread_;
};

}  // namespace weft::cli
