// SPDX-License-Identifier: Apache-2.0
// Only one weaver may use a state file. The lock file holds its pid; the lock ends with the
// process.
#pragma once

#include <string>

#include "base/os/unique_fd.h"
#include "base/result.h"

namespace weft::daemon {

class FileLock {
 public:
  // conflict: another process holds it.
  static Result<FileLock> take(const std::string& path);

 private:
  FileLock() = default;
  UniqueFd fd_;
};

// The pid in the file, or "unknown".
std::string holder_of(const std::string& lock_path);

}  // namespace weft::daemon
