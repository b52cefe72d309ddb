// SPDX-License-Identifier: Apache-2.0
// Drop reasons and their counters: one list for all overlays, on the control thread and in the
// packet workers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace weft::overlay {

enum class Drop : std::uint8_t {
  none,
  malformed,        // no Ethernet header, a special frame, or a multicast source
  mac_conflict,     // captured here, but the source is known to live behind another peer
  spanning_tree,    // link-local, for neighbouring bridges only
  local,            // both ends are on our bridge
  unknown_source,   // in the name of a peer that is not in the mesh
  looped,           // came back to us, would go back, or has crossed too many links
  no_route,         // no neighbour leads to its destination
  source_check,     // see SourceCheck
  flood_duplicate,  // see FloodFilter
  flood_limit,      // see FloodFilter
  too_big,          // for its path or for the bridge, and could not be fragmented
};

// Frames dropped, by reason.
class DropCounts {
 public:
  std::uint64_t& operator[](Drop why) { return counts_[static_cast<std::size_t>(why)]; }
  std::uint64_t operator[](Drop why) const { return counts_[static_cast<std::size_t>(why)]; }
  DropCounts& operator+=(const DropCounts& other) {
    for (std::size_t i = 0; i < counts_.size(); ++i)
      counts_[i] += other.counts_[i];
    return *this;
  }

 private:
  std::array<std::uint64_t, static_cast<std::size_t>(Drop::too_big) + 1> counts_{};
};

}  // namespace weft::overlay
