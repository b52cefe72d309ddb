// SPDX-License-Identifier: Apache-2.0
// What keeps root from a file, and the fix: a systemd unit may have few of root's capabilities and
// see most of the disk read-only. And whether a secret is open to everybody.
#pragma once

#include <optional>
#include <string>

namespace weft::config {

struct Obstacle {
  std::string path;        // of the file, or of the nearest directory above it that is there
  bool read_only = false;  // the file system, to us
  bool belongs_to_another = false;
  std::string owner;  // "puppet (999)"
  std::string unit;   // the systemd service that we run in; empty: none
};

// Looks why the kernel refused `path`; `sys_errno` is its answer. Nothing: for another reason than
// those above, or we are not root.
std::optional<Obstacle> find_obstacle(const std::string& path, int sys_errno);
// A clause that names cause and fix, for behind the kernel's words. `directory` is what the unit
// would have to be allowed to write.
std::string fix_for(const Obstacle& obstacle, const std::string& directory);
// Both, or an empty text.
std::string why_refused(const std::string& path, int sys_errno, const std::string& directory = "");

// "system.slice/weaver.service" of /proc/self/cgroup is weaver.service; a login's scope is no unit.
std::string unit_in(const std::string& cgroups);

// Whether every user of this host can read the file: its mode, and those of the directories above.
bool open_to_all(const std::string& path);

}  // namespace weft::config
