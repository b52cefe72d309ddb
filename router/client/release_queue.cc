// SPDX-License-Identifier: Apache-2.0
#include "router/client/release_queue.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"

namespace weft::releases {
namespace {

namespace fs = std::filesystem;

constexpr mode_t kFileMode = 0600;
constexpr timespec kPause{0, 5'000'000};
// One for each container; a host has some hundreds. Others wait for the next turn.
constexpr std::size_t kAtOnceMax = 1000;

}  // namespace

std::vector<std::string> ReleaseQueue::Work::idents() const {
  std::vector<std::string> out = os::names_in(folder_);
  std::erase_if(out, [](const std::string& name) { return name.starts_with("."); });
  out.resize(std::min(out.size(), kAtOnceMax));
  return out;
}

void ReleaseQueue::Work::done(const std::string& ident) const {
  os::remove_file(folder_ + ident);
}

// An empty file is complete as soon as it exists.
bool ReleaseQueue::add(const std::string& ident) const {
  std::error_code error;
  fs::create_directories(pending(), error);
  const UniqueFd fd(::open((pending() + ident).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, kFileMode));
  if (!fd.valid()) return false;
  const bool ok = ::fsync(fd.value()) == 0;
  os::sync_directory(pending());
  return ok;
}

bool ReleaseQueue::holds(const std::string& ident) const {
  return ::access((pending() + ident).c_str(), F_OK) == 0;
}

bool ReleaseQueue::empty() const {
  return os::names_in(pending()).empty();
}

std::optional<ReleaseQueue::Work> ReleaseQueue::take(Duration patience) const {
  std::error_code error;
  fs::create_directories(folder_, error);
  const int fd = os::open_file(folder_ + "/pending.lock", O_RDWR | O_CREAT, kFileMode).release();
  if (fd < 0) return std::nullopt;
  Work work(pending(), fd);
  const auto end = std::chrono::steady_clock::now() + patience;
  while (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (std::chrono::steady_clock::now() >= end) return std::nullopt;
    ::nanosleep(&kPause, nullptr);
  }
  return work;
}

}  // namespace weft::releases
