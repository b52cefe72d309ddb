// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/files/turn_file.h"

#include <cerrno>

#include <fcntl.h>
#include <sys/stat.h>

namespace weft::kube {
namespace {

struct flock lock_of(TurnFile::Slot slot, short kind) {
  struct flock lock {};
  lock.l_type = kind;
  lock.l_whence = SEEK_SET;
  lock.l_start = static_cast<off_t>(slot);
  lock.l_len = 1;
  return lock;
}

}  // namespace

Result<TurnFile> TurnFile::open(const std::string& path) {
  UniqueFd fd(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!fd.valid()) return Error{Errc::system, errno, "cannot open the lock file"};
  struct flock look = lock_of(Slot::serving, F_WRLCK);
  if (::fcntl(fd.value(), F_OFD_GETLK, &look) != 0) {
    return Error{Errc::system, errno, "cannot lock the file"};
  }
  return TurnFile(std::move(fd), path);
}

bool TurnFile::take(Slot slot) const {
  struct flock lock = lock_of(slot, F_WRLCK);
  return ::fcntl(fd_.value(), F_OFD_SETLK, &lock) == 0;
}

void TurnFile::leave(Slot slot) const {
  struct flock lock = lock_of(slot, F_UNLCK);
  ::fcntl(fd_.value(), F_OFD_SETLK, &lock);
}

bool TurnFile::stale() const {
  struct stat ours {
  }, now{};
  if (::fstat(fd_.value(), &ours) != 0 || ::stat(path_.c_str(), &now) != 0) return errno == ENOENT;
  return ours.st_ino != now.st_ino || ours.st_dev != now.st_dev;
}

bool TurnFile::taken(Slot slot) const {
  struct flock lock = lock_of(slot, F_WRLCK);
  return ::fcntl(fd_.value(), F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

}  // namespace weft::kube
