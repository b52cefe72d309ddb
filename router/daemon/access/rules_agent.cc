// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/rules_agent.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <utility>

#include <sys/wait.h>

#include "base/printable.h"
#include "base/text.h"
#include "router/daemon/control/log.h"
#include "router/host/process/child.h"
#include "router/io/http_address.h"

namespace weft::daemon {
namespace {

constexpr std::chrono::milliseconds kAgentTick{250};
constexpr std::chrono::seconds kAgentRestartPause{1};
// A request that waits this long is answered without news, so the next one shows that it is alive.
constexpr std::chrono::seconds kAgentPoll{2};
constexpr std::chrono::seconds kAgentHung{10};
constexpr std::uint16_t kAgentMetricsPort = 6781;
constexpr unsigned kViewIsCurrent = 204;

// On the address that weaver's own metrics have, as on Kubernetes.
std::vector<std::string> agent_arguments(const Options& options) {
  std::vector<std::string> out{"--mesh"};
  const auto own = io::HttpAddress::parse(options.metrics_addr);
  if (const Endpoint* at = own ? std::get_if<Endpoint>(&own->where) : nullptr) {
    out.push_back("--metrics-addr=" + at->with_port(kAgentMetricsPort).text());
  }
  return out;
}

}  // namespace

RulesAgent::RulesAgent(io::EventLoop& loop, const Options& options, std::function<void()> on_change)
    : loop_(loop),
      options_(options),
      on_change_(std::move(on_change)),
      timer_(loop, [this] { tend(); }) {}

RulesAgent::~RulesAgent() {
  end_child();
  if (waiting_) waiting_->on_abort([] {});
}

void RulesAgent::set_view(Bytes view) {
  if (view == view_) return;
  view_ = std::move(view);
  if (++edition_ == 1) timer_.arm(loop_.now());
  if (waiting_) answer();
}

void RulesAgent::serve(const std::shared_ptr<io::HttpExchange>& exchange) {
  if (waiting_) answer();
  waiting_ = exchange;
  heard_at_ = loop_.now();
  const HttpRequest& request = exchange->request();
  const auto since = parse_u64(request.parameter("since").value_or(""));
  if (since && !std::exchange(followed_, true)) on_change_();
  std::string said = printable(request.parameter("problem").value_or(""));
  // A child that fails at each view is not well just because it has started again.
  if (since || !said.empty()) set_problem(std::move(said));
  if (since != edition_) return answer();
  exchange->on_abort([this, gone = exchange.get()] {
    if (waiting_.get() == gone) waiting_.reset();
  });
}

void RulesAgent::answer() {
  const auto exchange = std::exchange(waiting_, nullptr);
  exchange->on_abort([] {});
  if (parse_u64(exchange->request().parameter("since").value_or("")) == edition_) {
    return exchange->reply({.status = kViewIsCurrent});
  }
  exchange->reply({.content_type = "application/octet-stream",
                   .body = std::string(as_text(view_)),
                   .headers = {{"ETag", std::to_string(edition_)}}});
}

void RulesAgent::tend() {
  const TimePoint now = loop_.now();
  timer_.arm(now + kAgentTick);
  // While this process was paused, the child's request may have been waiting unread.
  const bool was_paused = now > std::exchange(tended_at_, now) + kAgentPoll;
  if (was_paused) heard_at_ = std::max(heard_at_, now - kAgentPoll);
  if (waiting_ && now >= heard_at_ + kAgentPoll) {
    answer();
    heard_at_ = now;
  }
  int status = 0;
  if (child_ && ::waitpid(*child_, &status, WNOHANG) != 0) {
    child_.reset();
    set_problem("weave-npc exited with status " + std::to_string(process::exit_code_of(status)) +
                "; see weaver's log");
  }
  if (child_ && now >= heard_at_ + kAgentHung) {
    end_child();
    set_problem("weave-npc does not answer; see weaver's log");
  }
  if (!child_ && now >= start_at_) start();
}

void RulesAgent::start() {
  heard_at_ = loop_.now();
  start_at_ = heard_at_ + kAgentRestartPause;
  std::vector<std::string> directories = process::path_folders();
  const std::string path = join(directories, ":");
  directories.insert(directories.begin(), process::own_folder());
  const auto program = process::find_program(directories, "weave-npc");
  if (!program) return set_problem("weave-npc is missing; install it beside weaver, or in PATH");
  const std::string state =
      std::filesystem::path(local_socket_path(options_.db_prefix)).parent_path();
  // Not our own environment, which may hold the password.
  const std::vector<std::string> environment{"PATH=" + path,
                                             "WEFT_NPC_DIR=" + (state.empty() ? "." : state)};
  const auto pid = process::start_child(*program, agent_arguments(options_), environment);
  if (!pid) return set_problem("cannot start " + *program + ": " + to_string(pid.error()));
  child_ = *pid;
}

// Its changes are transactions, and it keeps no state, so it needs no time to finish.
void RulesAgent::end_child() {
  if (!child_) return;
  ::kill(*child_, SIGKILL);
  ::waitpid(*child_, nullptr, 0);
  child_.reset();
}

void RulesAgent::set_problem(std::string problem) {
  if (problem == problem_) return;
  problem_ = std::move(problem);
  if (!problem_.empty()) log(LogLevel::warning, "rules", problem_);
  on_change_();
}

}  // namespace weft::daemon
