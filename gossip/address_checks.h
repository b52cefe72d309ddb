// SPDX-License-Identifier: Apache-2.0
// Address validation for peers whose connection is private. No packet uses their public addresses,
// so only a dial shows that one is still right, and shows the peer ours. This schedules those
// dials; the node makes them. docs/wire/gossip.md.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::gossip {

class AddressChecks {
 public:
  static constexpr std::chrono::hours kInterval{1};
  static constexpr std::chrono::seconds kRetryFirst{2};  // it doubles up to kInterval
  // Between two dials, so that a restart does not cause all handshakes at once.
  static constexpr std::chrono::milliseconds kPause{250};
  // About a day of failures.
  static constexpr unsigned kFailuresMax = 34;

  struct Subject {
    PeerUid run;
    bool seen = false;                  // this run has had a link at a public address
    std::vector<Endpoint> addresses{};  // the likeliest first
  };
  using Subjects = std::map<PeerName, Subject>;
  void assign(TimePoint now, const Subjects& subjects);

  struct Due {
    PeerName peer;
    Endpoint at;
  };
  // The check counts as begun, until on_confirmed() or on_failed().
  std::optional<Due> take_due(TimePoint now);
  std::optional<TimePoint> next_deadline() const;

  void on_confirmed(TimePoint now, PeerName peer);
  struct Failure {
    std::optional<Endpoint> moved_to{};  // where the peer's own check came from
    bool give_up = false;                // an address from an earlier run is not to be kept
  };
  // `stranger`: another host has answered.
  Failure on_failed(TimePoint now, const Due& check, bool stranger);
  // The peer's own check came from an address that is not the known one. A host may have both, so
  // the known one is checked first. Returns false if the peer is no subject.
  bool on_other_source(TimePoint now, PeerName peer, Endpoint source);
  // This host's own public address has changed, which the peers learn from our checks.
  void repeat_all(TimePoint now);

 private:
  struct Check {
    Subject subject;
    TimePoint due;
    bool under_way = false;
    unsigned failures = 0;
    std::optional<Endpoint> source{};
    std::set<Endpoint> strangers{};  // each dial would show as a refusal in their status
  };

  std::map<PeerName, Check> checks_;
  TimePoint paused_until_{};
};

}  // namespace weft::gossip
