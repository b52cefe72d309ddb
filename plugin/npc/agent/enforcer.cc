// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/enforcer.h"

#include <algorithm>
#include <cerrno>

namespace weft::npc {
namespace {

// Limit of successive updates without a look at anything else: list, compare, change, check.
constexpr int kUpdatesMax = 8;
// Pause after a refusal: the kernel would refuse the same step again.
constexpr Duration kPause = std::chrono::milliseconds(100);
// Refusals pass by themselves where somebody else changes the tables at the same time.
constexpr Duration kBriefTrouble = std::chrono::seconds(3);
constexpr std::size_t kTroubleMax = 360;  // a refused command can be very long

}  // namespace

Enforcer::Enforcer(io::EventLoop& loop, const NodePolicyOptions& options, Kernel kernel,
                   linux_net::NftWatch watch, kube::Log log, Handlers handlers)
    : loop_(loop),
      log_(std::move(log)),
      handlers_(std::move(handlers)),
      kernel_(std::move(kernel)),
      watch_(std::move(watch)),
      policy_(options),
      timer_(loop, [this] { act(); }),
      readable_(loop, watch_.fd(), [this] { on_tables(); }) {}

void Enforcer::arm() {
  const auto due = policy_.next_deadline();
  if (stopped_ || !due) return timer_.arm(std::nullopt);
  timer_.arm(std::max(*due, not_before_));
}

bool Enforcer::act() {
  const auto due = [this] {
    const auto deadline = policy_.next_deadline();
    return deadline && *deadline <= loop_.now();
  };
  for (int update = 0; update < kUpdatesMax && !stopped_ && due(); ++update) {
    if (update_kernel()) continue;
    not_before_ = loop_.now() + kPause;
    arm();
    return false;
  }
  arm();
  return !stopped_ && trouble_.empty() && !due();
}

bool Enforcer::keeps_failing() const {
  return troubled_since_ && loop_.now() - *troubled_since_ >= kBriefTrouble;
}

bool Enforcer::update_kernel() {
  const KernelUpdate update = policy_.update(loop_.now());
  for (const Notice& notice : update.notices)
    handlers_.on_notice(notice);
  for (const Announcement& announcement : update.announcements)
    handlers_.on_announcement(announcement);
  for (const Step& step : update.steps) {
    if (auto done = carry_out(step); !done) {
      on_refused(done.error());
      return false;
    }
  }
  const TimePoint now = loop_.now();
  // A look at the tables alone says nothing of what they are to hold.
  const bool only_looked =
      update.steps.size() == 1 && std::holds_alternative<ListTables>(update.steps.front());
  if (!only_looked) {
    if (const auto took = clock_.on_update(now, !update.steps.empty()))
      counters_.sync.observe(*took);
    counters_.last_sync = now;
    trouble_.clear();
    troubled_since_.reset();
  }
  if (policy_.tables_intact()) note_repaired();
  if (!update.steps.empty() || update.permissions_taken)
    handlers_.on_changed(update.permissions_taken);
  return true;
}

Result<void, Failure> Enforcer::carry_out(const Step& step) {
  if (const auto* run = std::get_if<RunNft>(&step)) return kernel_.run(*run);
  if (const auto* change = std::get_if<ChangeElements>(&step)) {
    const auto done = kernel_.run(*change);
    if (!done) return Failure::of(done.error(), "");
    return {};
  }
  auto tables = kernel_.list(std::get<ListTables>(step));
  if (!tables) return Failure::of(tables.error(), "");
  policy_.on_listed(loop_.now(), std::move(*tables));
  return {};
}

void Enforcer::on_refused(const Failure& why) {
  ++counters_.errors;
  trouble_ = why.text.substr(0, kTroubleMax);
  if (why.cause.sys_errno == EPERM && kernel_.owned_by_others()) {
    trouble_ =
        "another process owns the policy tables in nftables, so they cannot be changed until it "
        "exits";
  }
  if (!troubled_since_) troubled_since_ = loop_.now();
  log_(kube::line(LogLevel::warning, "policy",
                  trouble_ + "; the previous rules stay in force, and the update will be retried"));
  policy_.on_refused(loop_.now());
}

void Enforcer::on_tables() {
  const linux_net::NftWatch::News news = watch_.take();
  if (stopped_ || (!news.foreign && !news.lost)) return;
  not_before_ = {};
  if (!news.foreign) {
    policy_.on_tables_unsure(loop_.now());
    act();
    return;
  }
  changed_by_ = news.foreign->text();
  if (!changed_since_) changed_since_ = loop_.now();
  policy_.on_tables_changed(loop_.now());
  act();
  log_(kube::line(LogLevel::warning, "policy",
                  changed_by_ +
                      " deleted or changed our nftables tables, for example by flushing or "
                      "reloading the ruleset; " +
                      (changed_since_ ? "they are being restored" : "they have been restored")));
}

void Enforcer::note_repaired() {
  if (!changed_since_) return;
  open_ += loop_.now() - *changed_since_;
  changed_since_.reset();
}

std::string Enforcer::open_because() const {
  if (!changed_since_) return "";
  return "pods may not be isolated, because " + changed_by_ +
         " deleted or changed our nftables tables";
}

Duration Enforcer::open_time() const {
  return open_ + (changed_since_ ? loop_.now() - *changed_since_ : Duration(0));
}

void Enforcer::resume() {
  stopped_ = false;
  policy_.on_tables_changed(loop_.now());
  act();
}

Result<> Enforcer::stop() {
  stopped_ = true;
  note_repaired();
  arm();
  return kernel_.remove_tables();
}

}  // namespace weft::npc
