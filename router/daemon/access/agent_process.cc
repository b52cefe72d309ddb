// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/agent_process.h"

#include <csignal>
#include <filesystem>

#include <sys/wait.h>

#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/host/privsep/drop_root.h"
#include "router/host/process/child.h"
#include "router/io/hang_up.h"
#include "router/io/http_address.h"

namespace weft::daemon {
namespace {

constexpr std::uint16_t kAgentMetricsPort = 6781;

// On the address that weaver's own metrics have, as on Kubernetes.
std::vector<std::string> agent_arguments(const Options& options) {
  std::vector<std::string> out{"--mesh"};
  const auto own = io::HttpAddress::parse(options.metrics_addr);
  if (const Endpoint* at = own ? std::get_if<Endpoint>(&own->where) : nullptr) {
    out.push_back("--metrics-addr=" + at->with_port(kAgentMetricsPort).text());
  }
  return out;
}

// Not our own environment, which may hold the password.
std::vector<std::string> agent_environment(const Options& options) {
  const std::string state =
      std::filesystem::path(local_socket_path(options.db_prefix)).parent_path();
  // If weaver had to stay root, it may not be able to signal another user's process.
  const std::string user = options.root_obstacle.empty() ? options.user : "root";
  return {"PATH=" + join(process::path_folders(), ":"),
          "WEFT_NPC_DIR=" + (state.empty() ? "." : state),
          std::string(privsep::kUserVariable) + "=" + user};
}

}  // namespace

AgentProcess::AgentProcess(const Options& options)
    : arguments_(agent_arguments(options)), environment_(agent_environment(options)) {}

Result<void, Failure> AgentProcess::start() {
  if (os::has_root_helper()) {
    const os::RootMessage reply = os::ask_root(os::RootRequest::start_agent);
    if (reply.code == 0) return {};
    return Failure{reply.texts.empty() ? "the root helper does not answer" : reply.texts.front()};
  }
  end();
  io::follow_renamed_log();
  std::vector<std::string> directories = process::path_folders();
  directories.insert(directories.begin(), process::own_folder());
  const auto program = process::find_program(directories, "weave-npc");
  if (!program) return Failure{"weave-npc is missing; install it beside weaver, or in PATH"};
  const auto pid = process::start_child(*program, arguments_, environment_);
  if (!pid) return Failure{"cannot start " + *program + ": " + to_string(pid.error())};
  child_ = *pid;
  return {};
}

std::optional<int> AgentProcess::poll() {
  if (os::has_root_helper()) {
    const os::RootMessage reply = os::ask_root(os::RootRequest::poll_agent);
    if (reply.numbers.empty()) return std::nullopt;
    return static_cast<int>(reply.numbers.front());
  }
  int status = 0;
  if (!child_ || ::waitpid(*child_, &status, WNOHANG) == 0) return std::nullopt;
  child_.reset();
  return process::exit_code_of(status);
}

// Its changes are transactions, and it keeps no state, so it needs no time to finish.
void AgentProcess::end() {
  if (os::has_root_helper()) os::ask_root(os::RootRequest::end_agent);
  if (!child_) return;
  ::kill(*child_, SIGKILL);
  ::waitpid(*child_, nullptr, 0);
  child_.reset();
}

}  // namespace weft::daemon
