// SPDX-License-Identifier: Apache-2.0
// Starts and stops weaver on a standalone host: through systemd if that runs, else as a process of
// our own with a pid file and a log file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "router/cli/context.h"

namespace weft::cli {

// By default state is kept in the same place as Weave's installations have it.
inline constexpr std::string_view kDefaultDbPrefix = "/var/lib/weave/weave";

// The arguments of weaver: the user's, and Weave's defaults for options that neither they nor the
// configuration file set.
struct LaunchPlan {
  std::vector<std::string> arguments;
  std::string http_addr;
  std::string db_prefix;
  std::string bridge;
  std::string config_file;  // that is read; empty: none
};
LaunchPlan plan_launch(const Context& context, const std::vector<std::string>& given);

struct RunningWeaver {
  pid_t pid = 0;
  bool under_systemd = false;
  std::vector<std::string> arguments;  // as it was started; paths are absolute
  bool launched = false;               // by launch(), so that can start it again
};
// Finds the unit's weaver, else the one that launch() started, else any in this network namespace.
std::optional<RunningWeaver> find_weaver(const Context& context);
// Fails if stop() would, because another program keeps weaver running.
Result<void, Failure> check_stoppable(const Context& context,
                                      const std::optional<RunningWeaver>& weaver);
// Whether this user may stop it, and what to say if not.
bool may_signal(pid_t pid);
std::string may_not_stop(pid_t pid);

struct LaunchSpec {
  std::vector<std::string> arguments;
  // For `join`, which gives the password next, and says itself what starts weaver at boot.
  bool joins = false;
};
// Says on stderr if the host has no password, and leaves weaver to be started at each boot, or says
// that nothing will.
ExitCode launch(const Context& context, const LaunchSpec& spec);
// Also succeeds if no weaver runs.
ExitCode stop(const Context& context);

}  // namespace weft::cli
