// SPDX-License-Identifier: Apache-2.0
// Merges that Weave refuses: here both sides give way.
#include <algorithm>
#include <set>
#include <utility>

#include "ipam-crdt/interval_set.h"
#include "ipam-crdt/ring.h"

namespace weft::ipam {
namespace {

// Lowers free counts to what is left between the tokens of both.
void fit_free(RingData& ring, const RingData& other) {
  std::set<Ipv4Addr> tokens;
  for (const RingData* one : {&std::as_const(ring), &other}) {
    for (const RingEntry& entry : one->entries)
      tokens.insert(entry.token);
  }
  for (RingEntry& entry : ring.entries) {
    const auto after = tokens.upper_bound(entry.token);
    const Ipv4Addr next = after == tokens.end() ? *tokens.begin() : *after;
    entry.free = std::min(entry.free, distance_in(ring.universe, entry.token, next));
  }
}

}  // namespace

MergeOutcome Ring::merge_yielding(const RingData& theirs) {
  MergeOutcome merged = merge(theirs, {});
  const bool comparable = theirs.universe == universe() && !merged.other_seeds;
  if (!merged.error || !comparable || !check_ring(theirs)) return merged;
  Ring ours = *this;
  RingData fitting = theirs;
  ours.yield_end(theirs);
  fit_free(ours.data_, theirs);
  fit_free(fitting, ours.data_);
  MergeOutcome again = ours.merge(fitting, {});
  if (again.error) return merged;
  again.updated = true;
  *this = std::move(ours);
  return again;
}

// Gives up what lies behind our last entry, from a token of another peer's on.
void Ring::yield_end(const RingData& theirs) {
  if (empty() || data_.entries.back().peer != self()) return;
  const auto token =
      std::ranges::upper_bound(theirs.entries, data_.entries.back().token, {}, &RingEntry::token);
  if (token == theirs.entries.end() || token->peer == self()) return;
  grant({token->token, data_.universe.end}, token->peer);
}

}  // namespace weft::ipam
