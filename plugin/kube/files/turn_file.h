// SPDX-License-Identifier: Apache-2.0
// A lock file through which processes of one host see one another, whatever containers they run in.
// It has four places. One process at most holds each, and the place is free again when that process
// ends, however it does. Uses locks of open file descriptions (fcntl(2), F_OFD_SETLK).
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/result.h"

namespace weft::kube {

class TurnFile {
 public:
  enum class Slot : std::uint8_t { serving = 0, heir = 1, standby = 2, leaving = 3 };

  // Creates the file if need be, mode 0600. system: the kernel's error.
  static Result<TurnFile> open(const std::string& path);
  TurnFile(TurnFile&& other) noexcept;
  TurnFile& operator=(TurnFile&& other) noexcept;
  TurnFile(const TurnFile&) = delete;
  TurnFile& operator=(const TurnFile&) = delete;
  ~TurnFile();

  // Returns false if another process holds it. Taking one's own again succeeds.
  bool take(Slot slot) const;
  void leave(Slot slot) const;
  // Whether another process holds it.
  bool taken(Slot slot) const;
  // Whether somebody has removed the file, so that later processes have another one.
  bool stale() const;

 private:
  TurnFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}

  int fd_ = -1;
  std::string path_;
};

}  // namespace weft::kube
