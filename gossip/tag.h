// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace weft::gossip {

// The first byte of a message on a link.
enum class Tag : std::uint8_t {
  heartbeat = 0,
  overlay_established = 1,  // 1..3: only towards peers that name no overlays
  overlay_fragments_received = 2,
  overlay_mtu_verified = 3,
  gossip = 4,
  gossip_unicast = 5,
  gossip_broadcast = 6,
  overlay_control = 7,
  delta = 8,       // only between peers that both offered it
  trust = 9,       // on links of version 3: the proof of a secret, before they are open
  suspicion = 10,  // only to peers that advertise `watch1`
  next_key = 11,   // only to peers that advertise `rekey1`
  yield = 12,      // only to peers that advertise `moved1`: their original is alive
};

}  // namespace weft::gossip
