// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/file_lock.h"

#include <algorithm>
#include <cerrno>
#include <string_view>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"
#include "base/text.h"

namespace weft::daemon {
namespace {

constexpr int kLockTries = 50;
constexpr useconds_t kLockPauseMicros = 20'000;

}  // namespace

Result<FileLock> FileLock::take(const std::string& path) {
  FileLock lock;
  lock.fd_ = os::open_file(path, O_RDWR | O_CREAT, 0600);
  const int fd = lock.fd_.value();
  if (fd < 0) {
    return Error{.code = Errc::system, .sys_errno = errno, .what = "cannot open the lock file"};
  }
  // One that has just been stopped lets go of it within milliseconds.
  for (int tries = kLockTries; ::flock(fd, LOCK_EX | LOCK_NB) != 0;) {
    if (--tries == 0) {
      return Error{.code = Errc::conflict, .what = "another weaver uses this state file"};
    }
    ::usleep(kLockPauseMicros);
  }
  // Tells people who holds the lock. The lock does not depend on it, since the disk may be full.
  const std::string pid = std::to_string(::getpid()) + "\n";
  const ssize_t written = ::pwrite(fd, pid.data(), pid.size(), 0);
  if (::ftruncate(fd, std::max(written, ssize_t{0})) != 0) errno = 0;
  return lock;
}

std::string holder_of(const std::string& lock_path) {
  const std::string text = os::text_or_empty(lock_path);
  const std::string_view pid = trim(text);
  return pid.empty() ? "unknown" : std::string(pid);
}

}  // namespace weft::daemon
