// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/rules_agent.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"
#include "base/text.h"
#include "router/daemon/control/log.h"

namespace weft::daemon {
namespace {

constexpr std::chrono::milliseconds kAgentTick{250};
constexpr std::chrono::seconds kAgentRestartPause{1};
// A request that waits this long is answered without news, so the next one shows that it is alive.
constexpr std::chrono::seconds kAgentPoll{2};
constexpr std::chrono::seconds kAgentHung{10};
constexpr unsigned kViewIsCurrent = 204;

}  // namespace

RulesAgent::RulesAgent(io::EventLoop& loop, const Options& options, std::function<void()> on_change)
    : loop_(loop),
      process_(options),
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
  if (const auto status = process_.poll()) {
    running_ = false;
    set_problem("weave-npc exited with status " + std::to_string(*status) + "; see weaver's log");
  }
  if (running_ && now >= heard_at_ + kAgentHung) {
    end_child();
    set_problem("weave-npc does not answer; see weaver's log");
  }
  if (!running_ && now >= start_at_) start();
}

void RulesAgent::start() {
  heard_at_ = loop_.now();
  start_at_ = heard_at_ + kAgentRestartPause;
  const auto started = process_.start();
  running_ = started.has_value();
  if (!started) set_problem(started.error().text);
}

void RulesAgent::end_child() {
  if (std::exchange(running_, false)) process_.end();
}

void RulesAgent::set_problem(std::string problem) {
  if (problem == problem_) return;
  problem_ = std::move(problem);
  if (!problem_.empty()) log(LogLevel::warning, "rules", problem_);
  on_change_();
}

}  // namespace weft::daemon
