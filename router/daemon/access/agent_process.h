// SPDX-License-Identifier: Apache-2.0
// The process `weave-npc --mesh`. It starts as root and drops it by itself, so the root helper is
// its parent if there is one.
#pragma once

#include <sys/types.h>

#include "router/daemon/options/options.h"

namespace weft::daemon {

class AgentProcess {
 public:
  explicit AgentProcess(const Options& options);

  // Ends the previous process first.
  Result<void, Failure> start();
  // Returns the exit status once, when it has exited.
  std::optional<int> poll();
  void end();

 private:
  std::vector<std::string> arguments_, environment_;
  std::optional<pid_t> child_;
};

}  // namespace weft::daemon
