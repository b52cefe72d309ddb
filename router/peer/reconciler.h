// SPDX-License-Identifier: Apache-2.0
// Set reconciliation (anti-entropy) for one channel. A host whose state differs from a neighbor's
// compares bucket sums, and pulls the parts that it lacks. It pulls from one neighbor at a time, so
// each part arrives once, however many neighbors have it. docs/wire/reconciliation.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/peer/replica.h"

namespace weft::peer {

// How long a request waits for its reply before the next neighbor has its turn. The time doubles
// until a fetch ends, so that fetches over slow links end too.
inline constexpr std::chrono::seconds kReplyTimeout{2};
inline constexpr std::chrono::seconds kReplyTimeoutMax{64};

// Peer drives it, and merges the message of a PartsPage before it calls on_message().
class Reconciler {
 public:
  struct Effects {
    std::vector<std::pair<PeerName, Bytes>> messages;  // for the neighbors' reconcilers
    std::vector<PeerName> compare;                     // older neighbors that get our hash now
  };

  // `replica` outlives this.
  Reconciler(PeerName self, const Replica& replica) : self_(self), replica_(replica) {}

  // A neighbor has sent a hash that differs from ours.
  void on_difference(TimePoint now, PeerName neighbor, std::uint64_t hash, Effects& out);
  void on_message(TimePoint now, PeerName from, const ReconcileMessage& message, Effects& out);
  // An older neighbor answers a different hash by exchanging whole states. It gets ours after a
  // delay that differs between pairs of hosts, so that the first exchange makes the rest needless.
  void compare_with_older(TimePoint now, PeerName neighbor, std::size_t neighbor_count);
  // The topology or the membership has changed.
  void on_mesh_change(TimePoint now, Effects& out);
  void on_neighbor_gone(TimePoint now, PeerName neighbor, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

 private:
  struct Turn {
    PeerName neighbor;
    std::optional<std::uint64_t> hash{};  // of its state, as last heard
    bool offers = false;                  // it may not know that the states differ
  };
  struct Fetch {
    Turn turn;
    std::uint32_t request = 0;
    TimePoint reply_by{};
    std::vector<PartDigest> wanted{};  // empty while the digests are awaited
  };
  struct Postponed {
    PeerName neighbor;
    PartDigest digest;
    TimePoint until;
  };

  PartDigests differing_digests(const BucketSums& theirs) const;
  // Whether a reply is the awaited one. A late reply gives its sender another turn.
  bool accept_reply(PeerName from, std::uint32_t request);
  void on_digests(TimePoint now, const PartDigests& theirs, Effects& out);
  void on_page(TimePoint now, const PartsPage& page, Effects& out);
  void request_parts(TimePoint now, Effects& out);
  void send_request(TimePoint now, ReconcileMessage message, Effects& out);
  void enqueue(const Turn& turn);
  void start_next(TimePoint now, Effects& out);

  PeerName self_;
  const Replica& replica_;
  std::deque<Turn> waiting_;  // each neighbor at most once
  std::optional<Fetch> fetch_;
  std::uint32_t last_request_ = 0;
  Duration reply_timeout_ = kReplyTimeout;
  std::map<std::uint64_t, Postponed> postponed_;  // by key
  std::set<PeerName> postponed_sources_;          // all neighbors that have listed such parts
  // Keys and hashes of parts that still differed after they were fetched, because ours are newer or
  // a limit is reached. Other neighbors are not asked for the same parts.
  std::set<std::pair<std::uint64_t, std::uint64_t>> useless_;
  TimePoint useless_until_{};
  std::map<PeerName, TimePoint> older_compare_at_;
};

}  // namespace weft::peer
