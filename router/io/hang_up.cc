// SPDX-License-Identifier: Apache-2.0
#include "router/io/hang_up.h"

#include <array>
#include <cerrno>
#include <climits>
#include <csignal>

#include <fcntl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/root_helper.h"

namespace weft::io {
namespace {

constexpr mode_t kPermissions = 0777;

sigset_t hang_up_signal() {
  sigset_t set;
  ::sigemptyset(&set);
  ::sigaddset(&set, SIGHUP);
  return set;
}

bool same_file(const struct stat& a, const struct stat& b) {
  return a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

// Standard output and error are the process's, and so is what we know of them. /proc tells a
// renamed file's new name, hence the names are noted at the start.
const std::array<OutputFile, 2>& standard_files() {
  static const std::array<OutputFile, 2> kFiles{OutputFile(STDOUT_FILENO),
                                                OutputFile(STDERR_FILENO)};
  return kFiles;
}

}  // namespace

OutputFile::OutputFile(int fd) : fd_(fd) {
  struct stat open {};
  struct stat named {};
  std::array<char, PATH_MAX> path{};
  if (::fstat(fd, &open) != 0 || !S_ISREG(open.st_mode)) return;
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  const ssize_t size = ::readlink(link.c_str(), path.data(), path.size());
  if (size <= 0) return;
  std::string name(path.data(), static_cast<std::size_t>(size));
  if (::stat(name.c_str(), &named) == 0 && same_file(open, named)) path_ = std::move(name);
}

Result<bool> OutputFile::reopen() const {
  if (path_.empty()) return false;
  struct stat open {};
  if (::fstat(fd_, &open) != 0) return Error{Errc::system, errno, "cannot stat the log file"};
  if (const auto named = os::stat_file(path_); named && same_file(open, *named)) return false;
  const int flags = O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY | O_CLOEXEC;
  const int fresh = os::open_file(path_, flags, open.st_mode & kPermissions).release();
  if (fresh < 0) return Error{Errc::system, errno, "cannot reopen the log file"};
  const bool done = ::dup2(fresh, fd_) >= 0;
  const int number = errno;
  ::close(fresh);
  if (!done) return Error{Errc::system, number, "cannot reopen the log file"};
  return true;
}

void hold_hang_up() {
  standard_files();
  const sigset_t set = hang_up_signal();
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

void follow_renamed_log() {
  for (const OutputFile& file : standard_files())
    static_cast<void>(file.reopen());
}

HangUp::HangUp(EventLoop& loop, std::function<void(const std::string&)> tell)
    : tell_(std::move(tell)) {
  const sigset_t set = hang_up_signal();
  fd_ = ::signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
  if (fd_ >= 0) readable_ = std::make_unique<ReadableFd>(loop, fd_, [this] { on_signal(); });
}

HangUp::~HangUp() {
  readable_.reset();
  if (fd_ >= 0) ::close(fd_);
}

void HangUp::on_signal() {
  signalfd_siginfo info{};
  if (::read(fd_, &info, sizeof info) != sizeof info) return;
  std::string reopened;
  std::string failed;
  for (const OutputFile& file : standard_files()) {
    const auto opened = file.reopen();
    if (!opened) failed = file.path() + ": " + to_string(opened.error());
    if (opened && *opened) reopened = file.path();
  }
  tell_(!failed.empty()     ? "received SIGHUP; still logging to the renamed file: " + failed
        : !reopened.empty() ? "received SIGHUP: the log was renamed; reopened " + reopened
                            : "received SIGHUP: still running; options are read only at startup");
}

}  // namespace weft::io
