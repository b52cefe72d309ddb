// SPDX-License-Identifier: Apache-2.0
// Packetization-layer path MTU discovery (RFC 8899): finds the largest IP packet that reaches the
// other end of a tunnel unfragmented, by probes that carry DF, and keeps checking it. It tries all
// common sizes at once, so that a path of a usual size is known after one round trip, and then
// searches by halving between two of them.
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

namespace weft::swift {

class MtuSearch {
 public:
  // Every IPv4 path is expected to carry this; sleeve serves those that do not. RFC 791.
  static constexpr int kFloor = 576;
  // The largest value of an IPv4 packet's size field.
  static constexpr int kCeilingMax = 65535;
  // A search ends when the answer is known to this many bytes.
  static constexpr int kPrecision = 4;
  // A size is given up after this many probes without an answer.
  static constexpr int kTries = 3;
  static constexpr int kCheckTries = 5;
  static constexpr std::chrono::milliseconds kRound{250};
  static constexpr std::chrono::milliseconds kCheckRound{500};
  static constexpr std::chrono::seconds kCheckInterval{4};
  // A path's MTU may also grow.
  static constexpr std::chrono::minutes kSearchInterval{5};

  // `ceiling`: the interface's MTU, in bytes of IP packet; clamped to kFloor … kCeilingMax.
  explicit MtuSearch(int ceiling, Duration check_interval = kCheckInterval);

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
  // Appends the sizes of probes to send now.
  void on_deadline(TimePoint now, std::vector<int>& probes);
  // Does a check now if it is due within `by`.
  void hasten(TimePoint now, Duration by);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  // The largest packet known to arrive; 0: none yet. A larger size counts as soon as it arrived, a
  // smaller one only after larger ones were tried.
  int mtu() const { return mtu_; }
  // The first search has come so far that mtu() is worth using.
  bool known() const { return mtu_ >= kFloor && !first_round_; }
  // The MTU is found, and no check is waiting for its answer.
  bool between_checks() const;

 private:
  struct Idle {};
  struct Searching {
    int good = 0;    // the largest that arrived in this search
    int bad = 0;     // the smallest that did not, or is too large to try
    int tried = 0;   // the smallest size of this round
    int rounds = 0;  // without an answer to it
  };
  struct Settled {
    TimePoint search_at;  // the next search
    int checks = 0;       // without an answer
  };

  void search_above(TimePoint now, int good, int bad);
  void next_round(TimePoint now, std::vector<int>& probes);
  void add_candidates(const Searching& search, std::vector<int>& probes) const;
  void settle(TimePoint now, int found);
  void check(TimePoint now, std::vector<int>& probes);

  int ceiling_;
  Duration check_interval_;
  int mtu_ = 0;
  std::optional<Duration> ceiling_awaited_for_;  // if it is still to be tried alone
  bool first_round_ = true;                      // of the first search
  std::variant<Idle, Searching, Settled> phase_;
  std::optional<TimePoint> deadline_;  // none while idle
};

}  // namespace weft::swift
