// SPDX-License-Identifier: Apache-2.0
#include "router/config/file_access.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <pwd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"

namespace weft::config {
namespace {

namespace fs = std::filesystem;

std::string name_of_user(uid_t user) {
  const std::string number = std::to_string(user);
  const passwd* entry = ::getpwuid(user);
  return entry == nullptr ? number : std::string(entry->pw_name) + " (" + number + ")";
}

std::string own_unit() {
  return unit_in(os::text_or_empty("/proc/self/cgroup"));
}

}  // namespace

std::string unit_in(const std::string& cgroups) {
  constexpr std::string_view kService = ".service";
  std::string_view rest = cgroups;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const std::string_view last = line.substr(line.rfind('/') + 1);
    if (last.size() > kService.size() && last.ends_with(kService)) return std::string(last);
  }
  return "";
}

std::optional<Obstacle> find_obstacle(const std::string& path, int sys_errno) {
  const bool as_root = ::geteuid() == 0 || os::has_root_helper();
  if (!as_root || (sys_errno != EACCES && sys_errno != EROFS)) return std::nullopt;
  std::error_code ignored;
  fs::path at = fs::absolute(path, ignored);
  struct stat info {};
  while (::stat(at.c_str(), &info) != 0 && at != at.parent_path())
    at = at.parent_path();
  Obstacle out{.path = at, .unit = own_unit()};
  struct statvfs disk {};
  out.read_only = ::statvfs(at.c_str(), &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0;
  if (info.st_uid != 0) {
    out.belongs_to_another = true;
    out.owner = name_of_user(info.st_uid);
  }
  // A file that can only be read may also be another's on a disk that is read-only to us.
  if (sys_errno == EACCES && out.belongs_to_another) out.read_only = false;
  if (!out.read_only && !out.belongs_to_another) return std::nullopt;
  return out;
}

std::string fix_for(const Obstacle& obstacle, const std::string& directory) {
  if (obstacle.read_only) {
    if (obstacle.unit.empty()) return "the disk is mounted read-only";
    return obstacle.unit + " may not write there: mkdir -p " + directory +
           "; then write to /etc/systemd/system/" + obstacle.unit +
           ".d/paths.conf the two lines [Service] and ReadWritePaths=" + directory +
           "; then systemctl daemon-reload";
  }
  return obstacle.path + " belongs to the user " + obstacle.owner +
         ", and this process lacks CAP_DAC_OVERRIDE, which root needs to access other users' "
         "files: run chown root " +
         obstacle.path +
         (obstacle.unit.empty()
              ? ""
              : ", or add the capability to CapabilityBoundingSet= of " + obstacle.unit);
}

std::string why_refused(const std::string& path, int sys_errno, const std::string& directory) {
  const auto obstacle = find_obstacle(path, sys_errno);
  if (!obstacle) return "";
  const std::string parent = fs::path(path).parent_path();
  return fix_for(*obstacle, directory.empty() ? parent : directory);
}

bool open_to_all(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode) || (info.st_mode & S_IROTH) == 0) {
    return false;
  }
  std::error_code failed;
  fs::path at = fs::canonical(path, failed);
  if (failed) return false;
  while (at != at.parent_path()) {
    at = at.parent_path();
    if (::stat(at.c_str(), &info) != 0 || (info.st_mode & S_IXOTH) == 0) return false;
  }
  return true;
}

}  // namespace weft::config
