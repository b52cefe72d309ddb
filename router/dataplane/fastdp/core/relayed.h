// SPDX-License-Identifier: Apache-2.0
// Frames between other peers that arrived in the kernel and must be relayed by user space. The
// programs insert two 802.1ad tags, which name the peers between which the frames travel:
//
//     addresses 12 | 88a8 | source's short ID | 88a8 | destination's, ours in a flood | type …
//
// If both tags name the source, the frame is a flood that came off the source's tree. The bridge
// has no copy of it yet. The second tag's priority bits hold the flags of RelayedNames.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/peer_name.h"

namespace weft::fastdp {

inline constexpr std::size_t kNameTagsSize = 8;

struct RelayedNames {
  ShortId source;
  ShortId destination;
  bool flood_copy = false;  // for the neighbor `destination`, whose MTU it exceeds
  bool contest = false;  // only a notice: our bridge sent it from an address known behind `source`
};

// Removes the tags: the frame then begins kNameTagsSize bytes later. nullopt: there are none.
std::optional<RelayedNames> take_names(ByteSpan frame);

}  // namespace weft::fastdp
