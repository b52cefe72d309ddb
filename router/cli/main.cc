// SPDX-License-Identifier: Apache-2.0
// The program weave.
#include <cstdlib>
#include <cstring>
#include <iostream>

#include <unistd.h>

#include "router/cli/run.h"
#include "router/host/linux/dump_retry.h"

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  // Every user can read a process's arguments, and `join` may wait for minutes.
  for (int i = 1; i < argc; ++i) {
    if (std::strstr(argv[i], "weft1-") != nullptr || std::strstr(argv[i], "weft2-") != nullptr)
      std::memset(argv[i], 'x', std::strlen(argv[i]));
  }
  auto variable = [](std::string_view name) -> std::optional<std::string> {
    const char* value = std::getenv(std::string(name).c_str());
    if (value == nullptr) return std::nullopt;
    return value;
  };
  const weft::linux_net::DumpPatience patience(std::chrono::seconds(10));
  const bool interactive = ::isatty(STDIN_FILENO) != 0 && ::isatty(STDERR_FILENO) != 0;
  return static_cast<int>(
      weft::cli::run(arguments, variable, std::cout, std::cerr, interactive ? &std::cin : nullptr));
}
