// SPDX-License-Identifier: Apache-2.0
// The address ring, a state-based CRDT: a replicated list of tokens that assigns each part of the
// universe to a peer. Peers gossip the whole ring and merge it. An entry owns the addresses from
// its token up to the next one; the last wraps around to the first. See docs/wire/ipam.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ip.h"
#include "base/peer_name.h"
#include "base/result.h"

namespace weft::ipam {

class IntervalSet;
class Space;

struct RingEntry {
  Ipv4Addr token;
  PeerName peer;
  std::uint32_t version = 0;  // raised by the owner at every change
  std::uint32_t free = 0;     // as last reported by the owner

  friend bool operator==(const RingEntry&, const RingEntry&) = default;
};

// A ring in its sent and stored form: plain values that may break every rule.
struct RingData {
  IpRange universe;
  PeerName holder;  // the peer whose copy this is
  std::vector<RingEntry> entries;
  std::vector<PeerName> seeds;  // the peers that the ring was first divided among

  friend bool operator==(const RingData&, const RingData&) = default;
};

// Checks the rules: tokens ascend, are inside the universe and differ; no entry has more free
// addresses than it owns.
Result<> check_ring(const RingData& ring);

struct MergeOutcome {
  std::optional<Error> error;  // refused: at most a version was raised
  std::string why;             // for people: names peer and address
  bool updated = false;        // entries were taken from the incoming ring
  // Another change: a version of ours was raised past one we had forgotten (even if then the merge
  // was refused), or the seeds were adopted.
  bool touched = false;
  bool other_seeds = false;  // refused: the two rings were divided among different peers
};

struct FreeSettled {
  bool lowered = false;  // a count of another owner
  bool raised = false;   // a version of ours
};

// From a to b, around the end if b is not behind a; the whole universe if they are the same.
std::uint32_t distance_in(IpRange universe, Ipv4Addr a, Ipv4Addr b);

struct RangeOwner {
  IpRange range;
  std::size_t entry = 0;  // index into entries
};

// Every range with its entry, in order of address; an entry that wraps has two. The ring must
// satisfy check_ring().
std::vector<RangeOwner> ranges(const RingData& ring);
std::vector<IpRange> ranges_of(const RingData& ring, PeerName peer);

class Ring {
 public:
  Ring(IpRange universe, PeerName self);
  // Returns an Error if the data break a rule; the copy becomes that of `self`.
  static Result<Ring> restore(RingData data, PeerName self);

  bool empty() const { return data_.entries.empty(); }
  PeerName self() const { return data_.holder; }
  IpRange universe() const { return data_.universe; }
  const std::vector<RingEntry>& entries() const { return data_.entries; }
  const std::vector<PeerName>& seeds() const { return data_.seeds; }
  const RingData& data() const { return data_; }

  // Divides an empty ring among the peers, which are sorted and unique.
  void claim_for_peers(const std::vector<PeerName>& peers);
  // Gives a range, all of which is ours, to a peer. If the range [s, e) lies in an entry [t, u):
  //     before:  t ours ────────────────────────── u
  //     after:   t ours ── s theirs ── e ours ──── u
  void grant(IpRange range, PeerName to);
  // Takes newer entries from a peer's copy, and never gives away an address that is in use.
  MergeOutcome merge(const RingData& theirs, const IntervalSet& used);
  // The same, but it accepts what Weave refuses after a takeover, which would keep two parts of a
  // mesh apart for good: the loss of addresses in use, which the caller claims back; a token of
  // another peer's behind our last entry; and more free addresses than a merged entry has.
  MergeOutcome merge_yielding(const RingData& theirs);
  // Call after a merge. Resolves one version of an entry with two free counts, which Weave never
  // does. The cause is an owner that has run from an older disk, or another host with its name. The
  // owner ends that with a higher version; until then, or if it is gone, the lower count holds.
  FreeSettled settle_free(const RingData& theirs);
  // Gives all of `from`'s ranges to `to`, with versions above any that `from` may still send. What
  // we give away ourselves outdoes what another takes over from us.
  std::vector<IpRange> transfer(PeerName from, PeerName to);
  // Updates the free counts of our entries from `space`. Returns whether any changed; those get a
  // new version.
  bool report_free(const Space& space);
  // Like report_free for one change: `delta` more (or less) are free at `addr`, which is ours.
  void adjust_free(Ipv4Addr addr, int delta);
  // Raises the version of the entry with this token, if there is one and it is ours.
  bool reassert(Ipv4Addr token);

  std::vector<IpRange> ranges_of(PeerName peer) const { return ipam::ranges_of(data_, peer); }
  // Returns nothing if the ring is empty or the address outside.
  std::optional<PeerName> owner(Ipv4Addr addr) const;
  // About how often the range of this address, which is in the ring, was passed on by transfer().
  std::uint32_t transfer_count(Ipv4Addr addr) const;
  bool has_entries_of(PeerName peer) const;
  // Free addresses by owner, as reported, in entries that touch the range. We are left out; an
  // owner with nothing free is in the map with 0.
  std::map<PeerName, std::uint64_t> others_free(IpRange range) const;

 private:
  friend class Merge;
  void yield_end(const RingData& theirs);
  std::size_t entry_index(Ipv4Addr addr) const;  // of the entry that covers it
  // Distance around the ring from a to b; the whole ring if they are the same.
  std::uint32_t distance(Ipv4Addr a, Ipv4Addr b) const;
  Ipv4Addr next_token(std::size_t index) const;

  RingData data_;
};

// The peers of a consensus or seed list, sorted and each once.
std::vector<PeerName> normalised(std::vector<PeerName> peers);

}  // namespace weft::ipam
