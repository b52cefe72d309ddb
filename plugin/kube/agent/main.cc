// SPDX-License-Identifier: Apache-2.0
// weave-kube: reads flags and environment, and runs the agent while it leads.
#include <algorithm>
#include <csignal>
#include <cstdio>

#include <unistd.h>

#include "plugin/kube/agent/agent.h"
#include "plugin/kube/agent/preflight.h"
#include "router/host/process/child.h"
#include "router/io/hang_up.h"

namespace {

using namespace weft;

// Returns our environment as a map, and fills the vector unchanged for weaver, which does not read
// the variables that become its arguments and removes the password itself.
kube::LaunchVariables variables(std::vector<std::string>& environment) {
  kube::LaunchVariables out;
  for (char** at = environ; *at != nullptr; ++at) {
    const std::string text = *at;
    environment.push_back(text);
    const std::size_t equals = text.find('=');
    if (equals != std::string::npos) out[text.substr(0, equals)] = text.substr(equals + 1);
  }
  return out;
}

// The exit status of a start that ends early. It reads the role from the arguments, because the
// options may have been invalid.
int end_early(int status, const std::vector<std::string>& arguments) {
  const auto has = [&](const char* flag) {
    return std::ranges::count(arguments, flag) != 0;
  };
  if (status != 0 && has("--standby") && !has("--check-config")) kube::await_failed_hook();
  return status;
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  io::hold_hang_up();
  if (argc == 4 && argv[1] == std::string_view(kube::kStatusChild))
    return kube::run_status_child(argv[2], argv[3]);
  std::vector<std::string> environment;
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  auto parsed = kube::parse_options(arguments, variables(environment), process::own_folder());
  if (!parsed) {
    const weft::EarlyExit early = parsed.error();
    std::fputs(early.text.c_str(), early.code == 0 ? stdout : stderr);
    return end_early(early.code, arguments);
  }
  if (const auto* leaving = std::get_if<kube::UninstallOptions>(&*parsed)) {
    return kube::uninstall(*leaving, kube::log_to_stderr(LogLevel::info));
  }
  auto& options = std::get<kube::AgentOptions>(*parsed);
  const kube::Log log = kube::log_to_stderr(options.log_level);
  if (options.check_config) {
    const int status = kube::preflight(options, environment, log);
    if (status == 0 && options.role == kube::Role::standby) kube::await_primary(options, log);
    return status;
  }
  kube::SignalsHeard::hold();
  // The variable is then a copy of the Secret, and may be outdated by the time the files vanish.
  if (!kube::mounted_passwords(options.password_file, log).empty())
    options.launch.has_password = false;
  kube::LeaderElector elector({.role = options.role,
                               .db_prefix = options.launch.db_prefix,
                               .node = options.launch.node_name,
                               .status = options.status,
                               .range = options.launch.range.text()},
                              log);
  if (elector.needs_preflight()) {
    if (const int status = kube::preflight(options, environment, log); status != 0)
      return end_early(status, arguments);
  }
  return elector.run([&] {
    for (;;) {
      io::EventLoop loop;
      kube::Agent agent(loop, options, environment, elector, log);
      const int exit_code = agent.run();
      if (!agent.starts_over()) return exit_code;
    }
  });
}
