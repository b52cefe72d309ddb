// SPDX-License-Identifier: Apache-2.0
// The address pool of this host: the used and free addresses of its ranges. It follows the ring:
// set_ranges is called after every change of ownership.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ip.h"
#include "base/result.h"
#include "ipam-crdt/interval_set.h"

namespace weft::ipam {

// Returns the largest block inside a range that is not empty whose size is a power of two and whose
// start is aligned to it.
IpRange biggest_cidr(IpRange range);

class Space {
 public:
  struct Change {
    std::vector<IpRange> gained;
    std::vector<IpRange> lost;
  };
  // Makes exactly these ranges ours. New ones are free; removed ones are forgotten, used or not.
  Change set_ranges(const std::vector<IpRange>& ranges);

  // Marks the lowest free address in the range as used, and returns it.
  std::optional<Ipv4Addr> allocate(IpRange range);
  // Return an Error if the address is not ours, or not free (not used, for release).
  Result<> claim(Ipv4Addr addr);
  Result<> release(Ipv4Addr addr);
  // Chooses a block to give up, which `set_ranges` and the ring then lose: the biggest free one in
  // the range, or its upper half if that is more than half of the free addresses there. If that
  // exceeds `size_max`, a power of two, chooses the highest free block of that size.
  static constexpr std::uint64_t kAnySize = std::uint64_t{1} << 32;
  std::optional<IpRange> donate(IpRange range, std::uint64_t size_max = kAnySize);

  bool owns(Ipv4Addr addr) const { return owned_.contains(addr); }
  bool is_used(Ipv4Addr addr) const { return used_.contains(addr); }
  bool any_used(IpRange range) const { return used_.intersects(range); }
  std::uint64_t free_in(IpRange range) const { return free_.size_in(range); }
  std::uint64_t free_count() const { return free_.size(); }
  std::uint64_t used_count() const { return used_.size(); }

  const IntervalSet& owned() const { return owned_; }
  const IntervalSet& used() const { return used_; }
  const IntervalSet& free() const { return free_; }

 private:
  IntervalSet owned_;  // = used_ ∪ free_, which are disjoint
  IntervalSet used_;
  IntervalSet free_;
};

}  // namespace weft::ipam
