// SPDX-License-Identifier: Apache-2.0
// Rate-limits reports of the peers that unicast frames are sent to: one per peer and interval. It
// is a Bloom filter with one hash, so it needs no allocation and no list of peers. A collision
// delays a report by one interval, since each interval uses another hash.
#pragma once

#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/mix.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::overlay {

// Unicast frames use the route to `peer`.
struct InUse {
  PeerName peer;
  bool own = false;  // this host's containers send them; else they are received or relayed
};

class UseFilter {
 public:
  static constexpr std::chrono::seconds kInterval{1};

  // True if `use` has not been seen in the current interval.
  bool admit(TimePoint now, InUse use) {
    if (now >= until_) {
      seen_.reset();
      until_ = now + kInterval;
      salt_ = mix(salt_ + 1);
    }
    const std::size_t bit = mix((use.peer.value() << 1U | (use.own ? 1U : 0U)) ^ salt_) % kBits;
    if (seen_[bit]) return false;
    seen_[bit] = true;
    return true;
  }

 private:
  // With 200 active peers, about one report in a hundred is delayed.
  static constexpr std::size_t kBits = 32'768;

  std::bitset<kBits> seen_;
  TimePoint until_;
  std::uint64_t salt_ = 0;
};

}  // namespace weft::overlay
