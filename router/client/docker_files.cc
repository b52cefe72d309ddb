// SPDX-License-Identifier: Apache-2.0
#include "router/client/docker_files.h"

#include <filesystem>
#include <sstream>

#include "base/os/file.h"

namespace weft::docker_files {

std::optional<std::vector<std::string>> dockerd_arguments() {
  namespace fs = std::filesystem;
  std::error_code error;
  for (fs::directory_iterator at("/proc", error), end; !error && at != end; at.increment(error)) {
    if (os::text_or_empty(at->path() / "comm") != "dockerd\n") continue;
    std::error_code gone;
    if (fs::read_symlink(at->path() / "ns/pid", gone) !=
        fs::read_symlink("/proc/self/ns/pid", gone)) {
      continue;
    }
    std::istringstream line(os::text_or_empty(at->path() / "cmdline"));
    std::vector<std::string> out;
    for (std::string word; std::getline(line, word, '\0');)
      out.push_back(word);
    if (!out.empty()) return out;
  }
  return std::nullopt;
}

}  // namespace weft::docker_files
