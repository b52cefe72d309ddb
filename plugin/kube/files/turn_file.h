// SPDX-License-Identifier: Apache-2.0
// A lock file through which processes of one host see one another, whatever containers they run in.
// It has four slots. One process at most holds each, and the slot is free again when that process
// ends, however it does. Uses locks of open file descriptions (fcntl(2), F_OFD_SETLK).
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/os/unique_fd.h"
#include "base/result.h"

namespace weft::kube {

class TurnFile {
 public:
  enum class Slot : std::uint8_t { serving = 0, heir = 1, standby = 2, leaving = 3 };

  // Creates the file if need be, mode 0600. system: the kernel's error.
  static Result<TurnFile> open(const std::string& path);
  // Returns false if another process holds it. Taking one's own again succeeds.
  bool take(Slot slot) const;
  void leave(Slot slot) const;
  // Whether another process holds it.
  bool taken(Slot slot) const;
  // Whether somebody has removed the file, so that later processes have another one.
  bool stale() const;

 private:
  TurnFile(UniqueFd fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}

  UniqueFd fd_;
  std::string path_;
};

}  // namespace weft::kube
