// SPDX-License-Identifier: Apache-2.0
// A worker thread for blocking work, such as asking a DNS server or running a program, one piece
// after the other. Results return to the loop's thread. The thread exists only while there is work.
#pragma once

#include <functional>
#include <memory>

#include "router/io/event_loop.h"

namespace weft::io {

// The number of pieces of work that may wait.
inline constexpr std::size_t kHelperQueueMax = 1000;

class HelperThread {
 public:
  // Handles the result, on the loop's thread.
  using Then = std::function<void()>;

  explicit HelperThread(EventLoop& loop);
  HelperThread(const HelperThread&) = delete;
  HelperThread& operator=(const HelperThread&) = delete;
  ~HelperThread();  // does not wait for work under way, whose result is dropped

  // `work` must own everything that it touches. False: too much waits already.
  bool run(std::function<Then()> work);
  // Runs `then` like the result of some work, but without any.
  void follow(Then then);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace weft::io
