// SPDX-License-Identifier: Apache-2.0
// Who may speak for a host in the topology: the host itself, by its signature. Weave's hosts and
// early Weft's sign nothing, and a record that passes them loses its signature, so unsigned ones
// count as long as such hosts are let in. docs/wire/gossip-delta.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time_point.h"
#include "gossip/delta_wire.h"
#include "gossip/topology.h"
#include "gossip/trust_exchange.h"

namespace weft::gossip {

class RecordSigning {
 public:
  struct Options {
    const crypto::HostKeyPair* host = nullptr;  // outlives this; none: nothing is signed
  };
  // What follows from records that were dropped.
  struct Findings {
    std::optional<RecordDelta> claim{};  // to be passed to the host that it speaks of
    std::string complaint{};             // for the log; empty: not so soon again
  };

  // The others outlive this.
  RecordSigning(Options options, const TrustExchange& trust, Topology& topology)
      : options_(options), trust_(trust), topology_(topology) {}

  bool active() const { return options_.host != nullptr && trust_.encrypts(); }
  // Signs our record, unless its present version is signed. Call it before the record is told.
  void sign_own();
  // Removes those that nobody vouches for from what a neighbour has brought. If the join policy
  // admits peers that sign nothing they stay, and count as unsigned.
  Findings sift(TimePoint now, PeerName from, std::vector<PeerRecord>& records);
  // There was a way to the host that a claim speaks of.
  void on_claim_passed(TimePoint now) { claim_passed_at_ = now; }
  // Whether the record is of a host that an invite-only mesh does not list, and that this host has
  // not admitted itself.
  bool is_excluded(const PeerRecord& record) const;
  // Whether sift() has dropped such a record since the last call.
  bool take_excluded() { return std::exchange(excluded_, false); }

  std::uint64_t forged_count() const { return forged_count_; }

 private:
  bool weave_may_join() const;
  bool vouched_for(PeerName from, const PeerRecord& record) const;
  Findings report(TimePoint now, const std::vector<PeerRecord>& forged);

  Options options_;
  const TrustExchange& trust_;
  Topology& topology_;
  bool excluded_ = false;
  std::uint64_t forged_count_ = 0;
  std::optional<TimePoint> complained_at_;
  std::optional<TimePoint> claim_passed_at_;
};

}  // namespace weft::gossip
