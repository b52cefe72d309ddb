// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/leader_elector.h"

#include <csignal>
#include <cstdlib>

#include "base/version.h"
#include "plugin/kube/agent/state_file.h"
#include "plugin/kube/core/http.h"

namespace weft::kube {
namespace {

using Slot = TurnFile::Slot;

// A rollout without trouble takes a quarter of this.
constexpr Duration kBridgingLong = std::chrono::minutes(1);
constexpr Duration kRetry = std::chrono::seconds(10);
constexpr Duration kHistoryPeriod = std::chrono::seconds(5);

sigset_t end_signals() {
  sigset_t set;
  ::sigemptyset(&set);
  ::sigaddset(&set, SIGTERM);
  ::sigaddset(&set, SIGINT);
  return set;
}

HttpResponse waiting_page(Page page, const std::string& node, const std::string& trouble) {
  if (page == Page::healthz || page == Page::readyz) return {.status = 200, .body = "ok\n"};
  if (page != Page::status) {
    return {.status = kNotFound,
            .body = "a waiting standby serves only /healthz, /readyz and /status\n"};
  }
  std::string body = "         Version: " + version() + "\n            Node: " + node +
                     "\n           Ready: yes\n            Role: standby, waits\n";
  if (!trouble.empty()) body += "         Problem: " + trouble + "\n";
  return {.status = 200, .body = body};
}

}  // namespace

std::string turn_file_of(const std::string& db_prefix) {
  return db_prefix + "weft-kube.turn";
}

void SignalsHeard::hold() {
  const sigset_t set = end_signals();
  ::sigprocmask(SIG_BLOCK, &set, nullptr);
}

void SignalsHeard::await(std::chrono::seconds longest) {
  hold();
  const sigset_t set = end_signals();
  const timespec timeout{.tv_sec = longest.count(), .tv_nsec = 0};
  ::sigtimedwait(&set, nullptr, &timeout);
}

SignalsHeard::SignalsHeard() {
  const sigset_t set = end_signals();
  ::sigprocmask(SIG_UNBLOCK, &set, nullptr);
}

LeaderElector::LeaderElector(Config config, Log log)
    : config_(std::move(config)),
      log_(std::move(log)),
      path_(turn_file_of(config_.db_prefix)),
      leadership_(config_.role),
      port_(config_.status, log_) {}

bool LeaderElector::needs_preflight() {
  const TimePoint now = io::EventLoop().now();
  open_file(now);
  if (file_) leadership_.on_look(now, others());
  return leadership_.needs_preflight();
}

int LeaderElector::run(const std::function<int()>& serve) {
  SignalsHeard::hold();
  for (;;) {
    if (const auto code = wait()) return *code;
    handed_over_ = false;
    port_.open();
    const int code = serve();
    if (!handed_over_) return code;
    serving_since_.reset();
    displaced_ = false;
    file_->leave(Slot::serving);
    log_(line(LogLevel::info, "turn", "handed over to the new weave-net pod"));
  }
}

// A primary serves without the file, as if it were alone; a standby must not.
void LeaderElector::open_file(TimePoint now) {
  if (file_ || (next_open_ && now < *next_open_)) return;
  next_open_ = now + kRetry;
  auto file = TurnFile::open(path_);
  if (file) {
    file_ = std::move(*file);
    trouble_.clear();
    return;
  }
  const std::string why = path_ + ": " + to_string(file.error()) +
                          "; the weave-net and weave-net-standby pods need this file to coordinate";
  if (why != trouble_) log_(line(LogLevel::error, "turn", why));
  trouble_ = why;
}

// Others wait for Leadership::kRenewal, so that the serving process can take its place again.
void LeaderElector::renew_file(TimePoint now) {
  auto file = TurnFile::open(path_);
  if (!file) return;
  file_ = std::move(*file);
  leadership_.forget(now);
  displaced_ = serving_since_ && !file_->take(Slot::serving);
  log_(line(LogLevel::warning, "turn", path_ + " was deleted and has been recreated"));
}

void LeaderElector::observe(TimePoint now) {
  if (!file_) return;
  if (file_->stale()) renew_file(now);
  // Others must not count on a standby that was asked to end.
  if (config_.role == Role::standby && leadership_.end_asked()) file_->leave(Slot::standby);
  if (config_.role == Role::standby && !leadership_.end_asked()) file_->take(Slot::standby);
  leadership_.on_look(now, others());
}

Others LeaderElector::others() const {
  return {.serving = file_->taken(Slot::serving),
          .heir = file_->taken(Slot::heir),
          .standby = file_->taken(Slot::standby),
          .leaving = file_->taken(Slot::leaving)};
}

void LeaderElector::heed_history(TimePoint now) {
  if (config_.role != Role::standby || (next_history_ && now < *next_history_)) return;
  next_history_ = now + kHistoryPeriod;
  leadership_.on_history(StateFile(config_.db_prefix).load().served);
}

bool LeaderElector::try_to_lead(TimePoint now) {
  open_file(now);
  if (!file_) return config_.role == Role::primary && !leadership_.end_asked();
  heed_history(now);
  observe(now);
  if (leadership_.may_serve(now) && file_->take(Slot::serving)) {
    file_->leave(Slot::heir);
    serving_since_ = now;
    fresh_ = leadership_.fresh(now);
    return true;
  }
  if (config_.role == Role::primary && !leadership_.end_asked()) file_->take(Slot::heir);
  return false;
}

std::optional<int> LeaderElector::wait() {
  io::EventLoop loop;
  if (try_to_lead(loop.now())) return std::nullopt;
  if (leadership_.may_leave()) return 0;
  const bool standby = config_.role == Role::standby;
  log_(line(LogLevel::info, "turn",
            standby ? "standby: will serve this node if its weave-net pod stops after having run "
                      "here, with --ipalloc-range=" +
                          config_.range
                    : "another weave-kube serves this node; waiting until it hands over"));
  std::optional<int> exit_code;
  io::Timer timer(loop, [&] {
    if (!try_to_lead(loop.now())) {
      // The port is that of the serving primary, or of the standby that holds the place.
      if (standby && !leadership_.sees_standby()) port_.open();
      if (!leadership_.may_leave()) return timer.arm(loop.now() + kLook);
      exit_code = 0;
    }
    loop.stop();
  });
  auto watched = loop.on_signals({SIGTERM, SIGINT}, [&](int) {
    leadership_.on_end_asked(loop.now());
    timer.arm(loop.now());
  });
  if (!watched) {
    log_(line(LogLevel::error, "turn", to_string(watched.error())));
    return EXIT_FAILURE;
  }
  const auto pages =
      port_.answer(loop, [this](Page page) { return waiting_page(page, config_.node, trouble_); });
  timer.arm(loop.now());
  {
    const SignalsHeard heard;
    loop.run();
  }
  loop.run_for(Duration{0});  // deliver a signal that was taken, but not reported yet
  if (exit_code) return exit_code;
  log_(line(LogLevel::info, "turn", "serves this node from now on"));
  return std::nullopt;
}

LeaderElector::Verdict LeaderElector::look(TimePoint now) {
  observe(now);
  if (leadership_.must_hand_over() || displaced_) {
    handed_over_ = true;
    return Verdict::hand_over;
  }
  if (!leadership_.may_end(now)) return Verdict::go_on;
  if (!file_) return Verdict::end;
  // A standby that is asked to end at this moment either sees this and stays, or is gone at our
  // second look.
  file_->take(Slot::leaving);
  observe(now);
  if (leadership_.may_end(now)) return Verdict::end;
  file_->leave(Slot::leaving);
  return Verdict::go_on;
}

Duration LeaderElector::pause() const {
  return config_.role == Role::primary && !leadership_.end_asked() ? kCalmLook : kLook;
}

bool LeaderElector::another_would_serve() const {
  return config_.role == Role::primary && leadership_.sees_standby();
}

std::string LeaderElector::bridging(TimePoint now) const {
  if (leadership_.overdue(now)) {
    return "a Terminating pod serves this node, because the new weave-net-standby pod does not "
           "start: run kubectl describe on that pod, and fix or undo the rollout";
  }
  if (config_.role != Role::standby || !serving_since_) return "";
  if (now - *serving_since_ < kBridgingLong) return "";
  return "the weave-net pod is not running on this node, so the standby serves it: run kubectl "
         "describe on that pod, or on the DaemonSet weave-net if there is no pod";
}

}  // namespace weft::kube
