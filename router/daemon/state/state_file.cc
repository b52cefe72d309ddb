// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/state_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"

namespace weft::daemon {

std::string put_aside(const std::string& path, const std::string& why) {
  std::string base = path + "." + why;
  std::string target = base;
  for (int n = 2; os::stat_file(target); ++n)
    target = base + "-" + std::to_string(n);
  for (const char* suffix : {"", "-wal", "-shm"}) {
    os::rename_file(path + suffix, target + suffix);
  }
  return target;
}

Result<Database> open_private(const std::string& path) {
  os::open_file(path, O_RDWR | O_CREAT, 0600).reset();
  for (const char* suffix : {"", "-wal", "-shm"})
    (void)::chmod((path + suffix).c_str(), 0600);
  return Database::open(path);
}

std::string readable_by(const std::string& path) {
  const auto info = os::stat_file(path);
  if (!info) return "";
  if ((info->st_mode & S_IROTH) != 0) return "every user of this host";
  if (info->st_uid != 0 && info->st_uid != ::geteuid()) {
    return "its owner, user " + std::to_string(info->st_uid) + ",";
  }
  return (info->st_mode & S_IRGRP) != 0 ? "its group" : "";
}

}  // namespace weft::daemon
