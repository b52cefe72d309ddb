// SPDX-License-Identifier: Apache-2.0
// The program weave-net, also called weave-ipam and, by netavark, weave: reads stdin and prints the
// output of run_plugin().
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include <unistd.h>

#include "plugin/cni/core/json_text.h"
#include "plugin/cni/plugin.h"
#include "router/host/linux/dump_retry.h"

namespace {

constexpr int kUsage = 2;

std::optional<std::string> variable(std::string_view name) {
  const char* value = std::getenv(std::string(name).c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

// Reads one byte more than the limit, which is enough for a refusal.
std::string read_stdin(int& error) {
  std::string out;
  std::array<char, 65536> buffer{};
  while (out.size() <= weft::cni::kJsonLimits.size_max) {
    const ssize_t n = ::read(STDIN_FILENO, buffer.data(), buffer.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) error = errno;
    if (n <= 0) break;
    out.append(buffer.data(), static_cast<std::size_t>(n));
  }
  return out;
}

}  // namespace

int main(int argc, char** argv) {
  weft::cni::Invocation invocation{.role = weft::cni::role_of(argc > 0 ? argv[0] : ""),
                                   .variable = variable};
  for (int i = 1; i < argc; ++i)
    invocation.arguments.emplace_back(argv[i]);
  // Netavark always gives an argument; a CNI runtime may know the plugin by this name, too.
  if (invocation.role == weft::cni::Role::netavark && argc == 1 && variable("CNI_COMMAND")) {
    invocation.role = weft::cni::Role::network;
  }
  const bool reads = weft::cni::reads_stdin(invocation);
  if (weft::cni::is_called_by_hand(invocation, reads && ::isatty(STDIN_FILENO) != 0)) {
    std::fputs(weft::cni::explanation(invocation.role).c_str(), stderr);
    return kUsage;
  }
  std::signal(SIGPIPE, SIG_IGN);
  const std::string input = reads ? read_stdin(invocation.stdin_errno) : "";
  invocation.config_text = input;
  const weft::linux_net::DumpPatience patience(std::chrono::seconds(5));
  const auto reply = weft::cni::run_plugin(invocation);
  std::fputs(reply.log.c_str(), stderr);
  std::fputs(reply.out.c_str(), stdout);
  return std::fflush(stdout) == 0 ? reply.exit_code : 1;
}
