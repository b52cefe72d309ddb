// SPDX-License-Identifier: Apache-2.0
// The allowlist of the root helper's file operations. Pure. Paths are compared as text, and a
// request may choose at most the last component.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace weft::privsep {

enum class PathUse : std::uint8_t {
  read,    // open for reading, or list
  state,   // create, read, write, rename and remove, as a file that only root can open
  log,     // create and write
  device,  // open for reading and writing
  remove,
  listen,   // a Unix socket
  connect,  // a Unix socket
};

class PathRules {
 public:
  // An empty path allows nothing.
  void allow(PathUse use, const std::string& path);
  // All files of one directory whose path begins with `prefix`.
  void allow_prefix(PathUse use, const std::string& prefix);
  // State files with this prefix, the temporary files that replace them, and their directory.
  void allow_state(const std::string& prefix);

  bool allows(PathUse use, const std::string& path) const;

 private:
  struct Rule {
    PathUse use = PathUse::read;
    std::string path;
    bool is_prefix = false;
  };
  std::vector<Rule> rules_;
};

}  // namespace weft::privsep
