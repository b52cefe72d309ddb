// SPDX-License-Identifier: Apache-2.0
// Messages of set reconciliation, with which two neighbors find and fetch the parts of a channel's
// state that differ. docs/wire/reconciliation.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace weft::peer {

// 4,096 buckets hold five parts each in a mesh of gossip::kPeersMax hosts.
inline constexpr unsigned kSumBitsMax = 12;
// More than one part for each of gossip::kPeersMax hosts.
inline constexpr std::size_t kDigestsMax = 32'768;
inline constexpr std::size_t kWantedPartsMax = 1024;

// Describes one part of a state: a host's names, a host's report, or a document.
struct PartDigest {
  std::uint64_t key = 0;
  std::uint64_t version = 0;  // 0 on a channel whose parts have no order
  std::uint64_t hash = 0;
  friend bool operator==(const PartDigest&, const PartDigest&) = default;
};

struct BucketSums {
  unsigned bits = 0;
  std::vector<std::uint32_t> sums;  // 2^bits
  friend bool operator==(const BucketSums&, const BucketSums&) = default;
};
// The reply to BucketSums: all parts in the buckets that differ.
struct PartDigests {
  std::uint64_t state_hash = 0;
  std::vector<PartDigest> digests;  // in ascending order of keys
  friend bool operator==(const PartDigests&, const PartDigests&) = default;
};
struct WantedParts {
  std::vector<std::uint64_t> keys;  // in ascending order
  friend bool operator==(const WantedParts&, const WantedParts&) = default;
};
// The reply to WantedParts.
struct PartsPage {
  std::uint16_t key_count = 0;  // it answers this many of the first keys
  Bytes message;                // in the channel's own format
  friend bool operator==(const PartsPage&, const PartsPage&) = default;
};
// The sender has fetched what it lacked, and its state still differs from the receiver's.
struct StateOffer {
  std::uint64_t state_hash = 0;
  friend bool operator==(const StateOffer&, const StateOffer&) = default;
};

// | kind 1 | request 4 | body |, big-endian. The kind is the body's position below, from 1.
struct ReconcileMessage {
  std::uint32_t request = 0;  // a reply repeats it
  std::variant<BucketSums, PartDigests, WantedParts, PartsPage, StateOffer> body;
  friend bool operator==(const ReconcileMessage&, const ReconcileMessage&) = default;
};

Result<ReconcileMessage> parse_reconcile_message(ByteView in);
Bytes write(const ReconcileMessage& message);

}  // namespace weft::peer
