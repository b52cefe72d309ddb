// SPDX-License-Identifier: Apache-2.0
// This host's copy of a channel's state, as set reconciliation sees it: a set of parts with keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/time_point.h"
#include "router/peer/reconcile_wire.h"

namespace weft::peer {

// A page ends with the part that reaches this size, so that merging it blocks the receiver briefly.
inline constexpr std::size_t kPageBytes = 512UL * 1024;

class Replica {
 public:
  enum class Need : std::uint8_t {
    no,
    yes,
    later,  // it may be needed once the topology or the membership has changed
  };

  Replica() = default;
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;
  virtual ~Replica() = default;

  // Equal for equal states; nothing if the state is empty.
  virtual std::optional<std::uint64_t> hash() const = 0;
  // In ascending order of keys.
  virtual std::vector<PartDigest> digests() const = 0;
  // Whether to fetch a part that a neighbor has.
  virtual Need need(const PartDigest& theirs) const = 0;
  // Answers the first keys, at least one. Parts that this host lacks are left out.
  virtual PartsPage page(TimePoint now, std::span<const std::uint64_t> keys) const = 0;
};

}  // namespace weft::peer
