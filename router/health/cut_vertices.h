// SPDX-License-Identifier: Apache-2.0
// Finds the cut vertices (articulation points) of the mesh: the hosts whose loss would split it.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "base/peer_name.h"

namespace weft::health {

struct CutVertex {
  PeerName host;
  std::size_t cut_off = 0;  // hosts that would be outside the largest remaining part
  friend bool operator==(const CutVertex&, const CutVertex&) = default;
};

using Edge = std::pair<PeerName, PeerName>;  // in either direction, or in both

// Of the part that contains `self`, ordered by name.
std::vector<CutVertex> cut_vertices(PeerName self, const std::vector<Edge>& edges);

}  // namespace weft::health
