// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/node_network.h"

#include <system_error>
#include <utility>

#include "base/text.h"

namespace weft::kube {

NodeNetwork::NodeNetwork(io::EventLoop& loop, DaemonApi& daemon, CniConfig cni,
                         std::optional<Cidr> expose_wish, Handlers handlers)
    : loop_(loop),
      daemon_(daemon),
      cni_(std::move(cni)),
      expose_wish_(expose_wish),
      handlers_(std::move(handlers)),
      timer_(loop, [this] { poll(); }) {}

void NodeNetwork::on_daemon_started() {
  heard_at_ = loop_.now();
  answered_ = false;
  not_serving(Phase::starting, "weaver is starting");
  timer_.arm(loop_.now() + kPollFirst);
}

void NodeNetwork::on_daemon_ended() {
  daemon_.cancel_expose();
  not_serving(Phase::stopped, "weaver has exited and is being restarted");
  timer_.arm(loop_.now() + kPoll);  // to report it, if it takes long
}

Duration NodeNetwork::poll_interval() const {
  if (serving()) return kPoll;
  return loop_.now() - *unwell_since_ < kPollFirstFor ? kPollFirst : kPollLater;
}

void NodeNetwork::poll() {
  timer_.arm(loop_.now() + poll_interval());
  if (!serving() && loop_.now() - *unwell_since_ >= kDownGrace) {
    handlers_.on_state(false, reason_);
  }
  if (phase_ == Phase::stopped || asking_) return;
  asking_ = true;
  daemon_.health([this](const DaemonApi::Health& health) {
    asking_ = false;
    on_health(health);
  });
}

void NodeNetwork::on_health(const DaemonApi::Health& health) {
  if (phase_ == Phase::stopped) return;
  const TimePoint now = loop_.now();
  if (health.answers) {
    heard_at_ = now;
    if (!answered_) handlers_.on_daemon_up();
    answered_ = true;
  } else if (now - heard_at_ >= kHangMax) {
    heard_at_ = now;
    return handlers_.on_hang(health.text);
  }
  if (!health.ready) {
    daemon_.cancel_expose();
    return not_serving(Phase::starting, "weaver is not ready: " + health.text);
  }
  if (phase_ == Phase::starting) expose(expose_wish_);
  if (phase_ == Phase::serving) keep_gateway();
  if (phase_ == Phase::serving) keep_config();
}

// Running pods route through the old address, so that one is claimed first. The second look lets
// `weave hide` finish, which releases the address after removing it.
void NodeNetwork::keep_gateway() {
  const bool lacked = std::exchange(lacked_gateway_, handlers_.bridge_lacks(*exposed_));
  if (!lacked || !lacked_gateway_) return;
  lacked_gateway_ = false;
  const std::string why =
      "the pods' gateway " + exposed_->text() + " was removed from the bridge; restoring it";
  handlers_.on_event({true, "GatewayRemoved", why});
  not_serving(Phase::starting, why);
  expose(exposed_);
}

// Weaver gives the bridge the same address as before, if it had one.
void NodeNetwork::expose(std::optional<Cidr> wish) {
  not_serving(Phase::exposing,
              "no address for the bridge: weaver waits for other peers; see weave status");
  daemon_.expose(wish, [this](const Result<Cidr, Failure>& exposed) {
    if (phase_ != Phase::exposing) return;
    if (!exposed) return not_serving(Phase::starting, exposed.error().text);
    exposed_ = *exposed;
    phase_ = Phase::serving;
    handlers_.log(line(LogLevel::info, "node",
                       "the bridge has the address " + exposed_->text() + "; pods can be served"));
    keep_config();
  });
}

void NodeNetwork::keep_config() {
  if (const std::string obstacle = handlers_.obstacle(); !obstacle.empty()) {
    return handlers_.on_state(false, obstacle);
  }
  auto report = cni_.ensure(handlers_.offer_cni_1_1());
  if (!report) {
    const std::string why = "cannot write " + cni_.path() + ": " +
                            std::generic_category().message(report.error().sys_errno);
    if (why != last_complaint_) note(LogLevel::error, {true, "CniConfigFailed", why});
    last_complaint_ = why;
    return handlers_.on_state(false, why);
  }
  last_complaint_.clear();
  using Outcome = CniConfig::Report::Outcome;
  if (report->outcome == Outcome::written) {
    note(LogLevel::info, {false, "CniConfigWritten", "wrote " + cni_.path()});
  } else if (report->outcome == Outcome::mended) {
    note(LogLevel::warning,
         {true, "CniConfigMended", cni_.path() + " was changed or removed, and has been restored"});
  }
  if (report->before_ours != before_ours_) {
    before_ours_ = report->before_ours;
    if (!before_ours_.empty()) {
      note(
          LogLevel::warning,
          {true, "CniConfigShadowed",
           join(before_ours_, ", ") + " sorts before " + std::string(kCniFile) +
               ", so pods on this node use that configuration: remove it if they should use Weft"});
    }
  }
  handlers_.on_state(true, "");
}

void NodeNetwork::not_serving(Phase phase, const std::string& why) {
  if (serving() || !unwell_since_) unwell_since_ = loop_.now();
  if (serving()) {
    handlers_.log(line(LogLevel::warning, "node", "pods are not served: " + why));
    timer_.arm(loop_.now() + kPollFirst);
  }
  phase_ = phase;
  reason_ = why;
}

void NodeNetwork::note(LogLevel level, const EventText& text) {
  handlers_.log(line(level, "cni", text.message));
  handlers_.on_event(text);
}

}  // namespace weft::kube
