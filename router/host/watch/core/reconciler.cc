// SPDX-License-Identifier: Apache-2.0
#include "router/host/watch/core/reconciler.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace weft::host_watch {
namespace {

// Delay from a change to our check: reloading a firewall may take several steps.
constexpr Duration kSettling = std::chrono::milliseconds(200);
// Delay before another attempt to restore a part.
constexpr Duration kRetryAfter = std::chrono::seconds(2);
// Delay before a second look at what may be half done.
constexpr Duration kUnsureFor = std::chrono::milliseconds(300);
// If our setup is removed this often within this time, somebody will go on removing it.
constexpr std::size_t kFightFrom = 5;
constexpr Duration kFightWithin = std::chrono::seconds(60);
// A check that takes longer hangs, as iptables does while another program holds its lock.
constexpr Duration kLookMax = std::chrono::seconds(30);

LogLine line(std::string text) {
  return {.level = LogLevel::warning, .component = "host", .text = std::move(text)};
}

}  // namespace

Reconciler::Id Reconciler::add(TimePoint now, Part part) {
  State state;
  state.part = std::move(part);
  state.due = now;
  state.not_before = now;
  parts_.push_back(std::move(state));
  return parts_.size() - 1;
}

void Reconciler::on_change(TimePoint now, Id id) {
  State& state = parts_[id];
  if (!state.due) {
    state.heard = true;
    return;
  }
  const TimePoint at = std::max(now + kSettling, state.not_before);
  if (at >= *state.due) return;
  state.due = at;
  state.not_before = at + state.part.pause;
}

std::vector<Reconciler::Id> Reconciler::take_due(TimePoint now) {
  std::vector<Id> out;
  for (Id id = 0; id < parts_.size(); ++id) {
    State& state = parts_[id];
    if (!state.due || *state.due > now) continue;
    state.due.reset();
    state.begun = now;
    out.push_back(id);
  }
  return out;
}

std::vector<LogLine> Reconciler::on_finding(TimePoint now, Id id, Finding finding) {
  State& state = parts_[id];
  std::vector<LogLine> out;
  if (!finding.put_back.empty()) {
    state.last_put_back = join(finding.put_back, ", ");
    state.repairs.push_back(now);
    out.push_back(line("another program changed the " + state.part.name +
                       "; restored: " + state.last_put_back));
  }
  while (!state.repairs.empty() && state.repairs.front() + kFightWithin < now)
    state.repairs.pop_front();
  if (finding.wrong != state.wrong) {
    for (const std::string& wrong : finding.wrong)
      out.push_back(line(state.part.name + ": " + wrong));
  }
  state.wrong = std::move(finding.wrong);
  state.conditions = std::move(finding.conditions);
  state.seen = true;
  state.due = now + (state.wrong.empty() ? state.part.interval
                                         : std::min(state.part.interval, kRetryAfter));
  if (finding.unsure) state.due = std::min(*state.due, now + kUnsureFor);
  if (std::exchange(state.heard, false)) on_change(now, id);
  return out;
}

std::optional<TimePoint> Reconciler::next_deadline() const {
  std::optional<TimePoint> next;
  for (const State& state : parts_)
    next = earliest(next, state.due);
  return next;
}

Conditions Reconciler::problems(TimePoint now) const {
  Conditions out;
  for (const State& state : parts_) {
    for (const std::string& wrong : state.wrong) {
      out.push_back(Condition::problem("host-setup-wrong"_code, state.part.name + ": " + wrong,
                                       state.part.name));
    }
    append(out, state.conditions);
    const auto recent = static_cast<std::size_t>(
        std::count_if(state.repairs.begin(), state.repairs.end(),
                      [&](TimePoint at) { return now < at + kFightWithin; }));
    if (recent >= kFightFrom) {
      out.push_back(Condition::problem(
          "host-setup-contested"_code,
          "another program changes the " + state.part.name + " repeatedly (" +
              std::to_string(recent) + " times in the last minute; restored " +
              state.last_put_back + "): configure that program to stop changing it",
          state.part.name));
    }
    if (!state.due && now > state.begun + kLookMax) {
      out.push_back(Condition::problem(
          "host-check-slow"_code,
          "checking the " + state.part.name +
              " is taking too long: does another program hold a lock, such as /run/xtables.lock?",
          state.part.name));
    }
  }
  return out;
}

bool Reconciler::settled() const {
  return std::all_of(parts_.begin(), parts_.end(), [](const State& state) { return state.seen; });
}

}  // namespace weft::host_watch
