// SPDX-License-Identifier: Apache-2.0
// Reconciliation of the host with what we set up on it: schedules the checks of each part, and
// decides what an operator is told. Pure; host_watcher.h listens for changes, checks and restores.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/condition.h"
#include "base/log.h"
#include "base/time_point.h"

namespace weft::host_watch {

// The result of one check of a part of the host.
struct Finding {
  std::vector<std::string> put_back;  // was missing or changed, and is restored
  std::vector<std::string> wrong;     // could not be restored, and why
  // What was found may be somebody's half-done work: look again in a moment.
  bool unsure = false;
  Conditions conditions{};  // with codes of their own; they hold until the next check
};

struct Part {
  std::string name;     // "bridge weave"
  Duration interval{};  // between checks without notifications
  Duration pause{};     // at least, between checks after notifications
};

class Reconciler {
 public:
  using Id = std::size_t;
  // The first check is due at once.
  Id add(TimePoint now, Part part);
  // Something has changed that may concern the part: check it soon.
  void on_change(TimePoint now, Id id);
  // Parts to check now. None of them is due again before on_finding() was called for it.
  std::vector<Id> take_due(TimePoint now);
  // Returns the log lines for it.
  std::vector<LogLine> on_finding(TimePoint now, Id id, Finding finding);
  std::optional<TimePoint> next_deadline() const;

  // Parts that could not be restored, or that somebody changes again and again, and those
  // of the findings.
  Conditions problems(TimePoint now) const;
  // True if every part has been checked.
  bool settled() const;

 private:
  struct State {
    Part part;
    std::optional<TimePoint> due;  // none: a look is under way
    TimePoint begun;
    TimePoint not_before;  // for checks after notifications
    bool heard = false;    // during the look
    bool seen = false;
    std::vector<std::string> wrong;
    Conditions conditions;
    std::string last_put_back;
    std::deque<TimePoint> repairs;  // of the last minute
  };

  std::vector<State> parts_;
};

}  // namespace weft::host_watch
