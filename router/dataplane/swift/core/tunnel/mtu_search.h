// SPDX-License-Identifier: Apache-2.0
// Packetization-layer path MTU discovery (RFC 8899): finds the largest IP packet that reaches the
// other end of a tunnel unfragmented, by probes that carry DF, and keeps checking it. It tries all
// common sizes at once, so that a path of a usual size is known after one round trip, and then
// searches by halving between two of them. Only a ProbeTrial rules a size out, so congestion does
// not.
//
//     idle ──start──▶ searching: sizes that matter ──▶ between two ──▶ settled: check every 4 s
//                        ▲                                                │
//                        └── 5 checks lost, 5 minutes, the kernel's word ─┘
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/time_point.h"
#include "router/dataplane/swift/core/tunnel/probe_trial.h"

namespace weft::swift {

class MtuSearch {
 public:
  // Every IPv4 path is expected to carry this; sleeve serves those that do not. RFC 791.
  static constexpr int kFloor = 576;
  // The largest value of an IPv4 packet's size field.
  static constexpr int kCeilingMax = 65535;
  // A search ends when the answer is known to this many bytes.
  static constexpr int kPrecision = 4;
  // A size is given up after this many losses in its trial.
  static constexpr int kTries = 3;
  static constexpr int kCheckTries = 5;
  static constexpr std::chrono::milliseconds kCheckRound{500};
  static constexpr std::chrono::seconds kCheckInterval{4};
  // A path's MTU may also grow.
  static constexpr std::chrono::minutes kSearchInterval{5};
  // See starved().
  static constexpr std::chrono::seconds kStarvedAfter{30};

  // `ceiling`: the route's MTU, in bytes of IP packet; clamped to kFloor … kCeilingMax.
  explicit MtuSearch(int ceiling);

  // Applies from the next search on, and never lowers the MTU.
  void set_ceiling(int ceiling);
  // Searches from the beginning; the known MTU stays in force until the search finds a better one.
  void start(TimePoint now);
  // The same, but the ceiling is first tried alone. That saves a dozen probes on most paths, and
  // delays the result on the others.
  void start_at_ceiling(TimePoint now, Duration round_trip);
  // Stops sending probes and ignores late answers.
  void stop();
  // The path carries `size`: a probe of that size was echoed.
  void on_echo(TimePoint now, int size);
  // The kernel says the path carries no more than `size`. True if that changes mtu().
  bool on_too_big(TimePoint now, int size);
  // A control of the round at `sent` was echoed.
  void on_control(TimePoint now, TimePoint sent);
  ProbeRound on_deadline(TimePoint now, Duration round_trip = {});
  // Does a check now if it is due within `by`.
  void hasten(TimePoint now, Duration by);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  // The largest packet known to arrive; 0: none yet. A larger size counts as soon as it arrived, a
  // smaller one only at the end of a search, because containers remember it for ten minutes.
  int mtu() const { return mtu_; }
  // The first search has come so far that mtu() is worth using.
  bool known() const { return mtu_ >= kFloor && !first_round_; }
  // The MTU is found, and no check is waiting for its answer.
  bool between_checks() const;
  // No packet of the MTU has arrived for a long time, although that size is not ruled out.
  bool starved() const { return starved_; }

 private:
  struct Idle {};
  struct Searching {
    int good = 0;        // the largest that arrived in this search
    int bad = 0;         // the smallest that did not, or is too large to try
    int top = 0;         // the largest to try
    int tried = 0;       // the size on trial; 0: none yet
    bool began = false;  // all usual sizes have been sent
  };
  struct Settled {
    TimePoint search_at;    // the next search
    bool checking = false;  // a check is unanswered
  };

  void search_between(TimePoint now, int good, int top);
  ProbeRound next_round(TimePoint now);
  static int next_candidate(const Searching& search);
  ProbeRound try_size(TimePoint now, int size);
  void settle(TimePoint now, int found);
  void confirm();
  ProbeRound check(TimePoint now, Duration round_trip);

  int ceiling_;
  int mtu_ = 0;
  std::optional<Duration> ceiling_awaited_for_;  // if it is still to be tried alone
  bool first_round_ = true;                      // of the first search
  ProbeTrial trial_;
  std::optional<TimePoint> unconfirmed_since_;  // the MTU
  bool starved_ = false;
  std::variant<Idle, Searching, Settled> phase_;
  std::optional<TimePoint> deadline_;  // none while idle
};

}  // namespace weft::swift
