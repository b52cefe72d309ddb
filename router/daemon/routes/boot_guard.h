// SPDX-License-Identifier: Apache-2.0
// Keeps the file that `weave route guard` loads at boot.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "router/io/helper_thread.h"

namespace weft::daemon {

class BootGuard {
 public:
  BootGuard(io::EventLoop& loop, std::string path) : path_(std::move(path)), helper_(loop) {}

  // An empty text removes the file. Another thread writes it, because the disk may stall.
  void keep(std::string text);
  // Of the last attempt; empty: it has succeeded.
  const std::string& problem() const { return problem_; }

 private:
  std::string path_, wanted_, problem_;
  std::optional<std::string> stored_;
  bool writing_ = false;
  io::HelperThread helper_;
};

}  // namespace weft::daemon
