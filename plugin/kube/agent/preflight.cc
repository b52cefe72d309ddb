// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/preflight.h"

#include <thread>

#include "base/text.h"
#include "plugin/kube/agent/leader_elector.h"
#include "plugin/kube/agent/machines.h"
#include "plugin/kube/agent/password_source.h"
#include "plugin/kube/agent/state_file.h"
#include "plugin/kube/core/standby_gate.h"
#include "router/host/process/child.h"
#include "router/io/http_server.h"

namespace weft::kube {
namespace {

// Makes the hook fail if the standby crashes at once. minReadySeconds would cover that too, but can
// pause a rollout with maxSurge.
constexpr std::chrono::seconds kHookDelay(5);

}  // namespace

// Of all that the agent waits for, only the password can hold up a node that Weft has served: the
// seed and the takeover are then decided from the stored state. Other nodes have nothing to lose.
int preflight(const AgentOptions& options, std::vector<std::string> environment, const Log& log) {
  const auto refuse = [&log](int status, const std::string& why) {
    log(line(LogLevel::error, "preflight", "this pod cannot serve the node: " + why));
    return status;
  };
  const LaunchSettings& launch = options.launch;
  const AgentState state = StateFile(launch.db_prefix).load();
  // The settings need not fit the state of another cluster, which the agent will set aside.
  if (state.is_doubtful(authority_of(options.cluster.ca_file))) return 0;
  std::vector<std::string> passwords = mounted_passwords(options.password_file, log);
  if (passwords.empty() && !launch.has_password && !options.password_secret.empty()) {
    passwords = stored_passwords(password_history_file(launch.db_prefix)).accepted();
    if (passwords.empty() && state.served && !state.from_weave)
      return refuse(1, missing_secret_text(options.password_secret, options.name_space));
  }
  put_passwords(passwords, environment);
  std::vector<std::string> arguments = weaver_arguments(
      launch, launch.forced_init.empty() ? "observer" : launch.forced_init, launch.named_peers);
  arguments.insert(arguments.begin(), "--check-config");
  const auto end = process::run_child(
      {.program = options.weaver, .arguments = arguments, .environment = environment, .input = {}});
  if (!end) return refuse(1, options.weaver + ": " + to_string(end.error()));
  return end->exit_code == 0 ? 0 : refuse(end->exit_code, std::string(trim(end->err)));
}

void await_primary(const AgentOptions& options, const Log& log) {
  constexpr Duration kAskEvery = std::chrono::seconds(2);
  constexpr Duration kAnswerTime = std::chrono::seconds(5);
  const PodPlace own{
      .name_space = options.name_space, .pod = options.pod_name, .node = options.launch.node_name};
  if (own.pod.empty()) return;
  std::this_thread::sleep_for(kHookDelay);
  io::EventLoop loop;
  Machines machines(loop, options.cluster, log, [](const Effect&) {});
  StandbyGate gate(own.pod);
  StandbyGate::Answers answers;
  const auto ask = [&](HttpCall call, HttpResponse& into, const std::function<void()>& then) {
    call.timeout = kAnswerTime;
    machines.request(std::move(call), [&into, then](const HttpResponse* response) {
      into = response != nullptr ? *response : HttpResponse{.status = 0};
      then();
    });
  };
  io::Timer timer(loop, [&] {
    ask(read_primary_daemon_set(own), answers.daemon_set, [&] {
      ask(list_sibling_pods(own), answers.siblings, [&] {
        if (!gate.on_answers(loop.now(), answers)) return loop.stop();
        timer.arm(loop.now() + kAskEvery);
      });
    });
  });
  timer.arm(loop.now());
  loop.run();
}

// The wait is shorter than the delay of a hook whose own check has passed.
void await_failed_hook() {
  SignalsHeard::await(kHookDelay - std::chrono::seconds(1));
}

void drop_unusable_listeners(io::EventLoop& loop, std::vector<std::string>& arguments,
                             const Log& log) {
  std::erase_if(arguments, [&](const std::string& flag) {
    if (!flag.starts_with("--metrics-addr=") && !flag.starts_with("--status-addr=")) return false;
    const auto address = io::HttpAddress::parse(flag.substr(flag.find('=') + 1));
    if (!address) return false;
    const auto server = io::HttpServer::listen(loop, *address, {});
    if (server) return false;
    log(line(LogLevel::error, "preflight",
             "serving without " + flag + ": " + to_string(server.error())));
    return true;
  });
}

}  // namespace weft::kube
