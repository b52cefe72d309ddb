// SPDX-License-Identifier: Apache-2.0
// How two hosts that reach each other through relays find a direct path beside them, from behind
// routers that admit only answers. Both name their addresses to each other through the relays, and
// both have to send. They do so in turn: a router that gets a datagram before its own host has sent
// one may give that host another port. So the host that was asked opens its own router first, by
// datagrams that die on the way, and only then answers. docs/wire/swift.md.
//
//     lower name:  idle ─frames─▶ looking ─▶ asked ─answer─▶ probing ─echo───▶ path
//     the other:   idle ───ask──▶ looking ─▶ punching ─────── heartbeat ─────▶ path
//                    nothing came: waits 2 min … 1 h; from 20 s if a path has worked
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "router/dataplane/swift/core/nat/own_addresses.h"
#include "router/dataplane/swift/core/tunnel/path.h"

namespace weft::swift {

struct HolePunchEffects {
  bool look = false;                        // our own addresses are wanted, by on_own_addresses
  std::optional<Candidates> candidates;     // for the other host, after `punches`
  std::vector<ProbeOut> probes;             // to where the path leads
  std::vector<ProbeOut> punches;            // to addresses that have proved nothing yet
  std::vector<LogLine> log;                 // the caller fills in component and peer
  bool spec_changed = false;                // up(), remote() or mtu() have changed
  unsigned made = 0, failed = 0, lost = 0;  // paths
};

class HolePunch {
 public:
  // An ask is repeated this often.
  static constexpr std::chrono::seconds kAskAgain{1};
  static constexpr int kAsks = 3;
  static constexpr std::chrono::milliseconds kProbeEvery{100};
  static constexpr std::chrono::seconds kProbeFor{2};
  // Past the own router, and not as far as the other's. Neither distance is known, so an attempt
  // that fails is followed by one with the next value.
  static constexpr std::array<std::uint8_t, 3> kPunchTimesToLive{5, 2, 3};
  // A carrier's NAT may be further away: later punches go all the way.
  static constexpr std::chrono::seconds kPunchAgain{1};
  static constexpr std::chrono::milliseconds kPunchEvery{200};
  static constexpr std::chrono::seconds kPunchFor{3};
  // Who goes on trying keeps a wrong port alive in a NAT.
  static constexpr std::chrono::minutes kBackOffMin{2};
  static constexpr std::chrono::minutes kBackOffMax{60};
  // What took a working path is often over soon. The third attempt comes after kBackOffMin, when
  // older versions answer again.
  static constexpr std::chrono::seconds kBackOffAfterLoss{20};
  // A path that was up for this long is sought again at once when it is lost.
  static constexpr std::chrono::seconds kSettled{60};
  // A path rests after this time without a report of frames. The workers report every second.
  static constexpr std::chrono::milliseconds kBusyFor{1200};
  // After an attempt has timed out, the reply of an overloaded host still counts for this long.
  static constexpr std::chrono::seconds kLateRepliesFor{20};
  // Addresses that one attempt tries: those that were named, and one from which something came.
  static constexpr std::size_t kAddressesMax = Candidates::kMax + 1;

  // `asks`: ours is the lower name. Of `path` the remote end is not known yet.
  HolePunch(bool asks, PathConfig path);

  // Whether frames go between the two: only then a path is sought and kept.
  void set_in_use(bool in_use, HolePunchEffects& out);
  // This host is sending frames to the other.
  void on_traffic(TimePoint now);
  void on_own_addresses(TimePoint now, const OwnAddresses& own, HolePunchEffects& out);
  void on_candidates(TimePoint now, const Candidates& theirs, const OwnAddresses& own,
                     HolePunchEffects& out);
  // A datagram came from the other host, without a relay.
  void on_probe(TimePoint now, std::uint8_t stream, Endpoint from, const Probe& probe,
                HolePunchEffects& out);
  void on_path_mtu(TimePoint now, int mtu, HolePunchEffects& out);
  // There is no room for one more path.
  void refuse(TimePoint now, std::string why, HolePunchEffects& out);
  // See overlay::LocalHealth.
  void set_stretch(int factor) {
    if (path_) path_->set_stretch(factor);
  }
  void on_deadline(TimePoint now, HolePunchEffects& out);
  std::optional<TimePoint> next_deadline() const;

  bool up() const { return path_ && path_->up(); }
  bool under_way() const { return state_ != State::idle && state_ != State::waits; }
  // Of the path, if it is up.
  Endpoint remote() const { return path_->remote(); }
  int mtu() const { return path_->mtu(); }
  const Path& path() const { return *path_; }
  TimePoint up_since() const { return *up_since_; }
  // Why there is none; empty: nobody has tried.
  std::string trouble() const;
  std::optional<TimePoint> retry() const { return under_way() ? std::nullopt : retry_at_; }

 private:
  enum class State : std::uint8_t { idle, looking, asked, punching, probing, path, waits };

  void look(HolePunchEffects& out);
  void ask(TimePoint now, HolePunchEffects& out);
  void on_ask(TimePoint now, const Candidates& theirs, HolePunchEffects& out);
  void on_answer(TimePoint now, const Candidates& theirs, const OwnAddresses& own,
                 HolePunchEffects& out);
  bool may_be_adjacent() const;
  void open_router(HolePunchEffects& out);
  void probe_all(TimePoint now, HolePunchEffects& out);
  void punch(std::uint8_t time_to_live, HolePunchEffects& out);
  void heartbeat(Endpoint to, std::uint8_t time_to_live, HolePunchEffects& out);
  void on_stranger(std::uint8_t stream, Endpoint from, const Probe& probe, HolePunchEffects& out);
  void open_path(TimePoint now, Endpoint remote, HolePunchEffects& out);
  // Runs one input of the path; answers go to `from`.
  template <class Input>
  void with_path(TimePoint now, Endpoint from, HolePunchEffects& out, Input input);
  void end_path(TimePoint now, HolePunchEffects& out);
  void drop_path(HolePunchEffects& out);
  void fail(TimePoint now, std::string why, HolePunchEffects& out);
  void time_out(TimePoint now, std::string why, HolePunchEffects& out);
  // Whether the attempt is in that state, or has just timed out in it.
  bool awaits(TimePoint now, State state) const;
  void rest(TimePoint now, std::string why);
  std::string why_nothing_came() const;

  bool asks_;
  PathConfig path_config_;
  State state_ = State::idle;
  State timed_out_in_ = State::idle;
  TimePoint late_until_;
  bool in_use_ = false;
  Candidates ours_;   // of this attempt
  Candidates asked_;  // by the other host, the latest
  std::optional<TimePoint> asked_at_;
  bool met_ = false;                  // that attempt led to a path
  Duration ask_pause_ = kBackOffMin;  // if not, the next ask counts after this time
  std::size_t punch_choice_ = 0;      // among kPunchTimesToLive
  Candidates named_;                  // by the other host, in the latest attempt
  std::vector<Endpoint> theirs_;      // worth trying
  std::uint64_t number_ = 0;          // of our latest probe
  int tries_ = 0;
  std::optional<TimePoint> deadline_;
  std::optional<TimePoint> retry_at_;  // by whichever host asks
  TimePoint until_;                    // of probing or punching
  std::optional<Path> path_;
  std::optional<TimePoint> up_since_;
  TimePoint busy_until_;
  bool hurried_ = false;  // the latest attempt was made at once after a loss
  bool lost_before_ = false;
  bool opened_ = false;  // our router, in this attempt
  Duration back_off_ = kBackOffMin;
  std::string trouble_;
};

}  // namespace weft::swift
