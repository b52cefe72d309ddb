// SPDX-License-Identifier: Apache-2.0
// A frame between two hosts that relays cannot read: an Ethernet frame, which any relay passes on,
// holding a sealed datagram of swift's. docs/wire/swift.md.
//
//     | destination's name 6 | source's name 6 | 88b6 | datagram … |
#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "router/dataplane/swift/core/wire.h"

namespace weft::swift {

inline constexpr std::size_t kSealedFrameHeader = 14;
// Bytes by which such a frame is longer than the one in it.
inline constexpr std::size_t kSealedFrameOverhead =
    kSealedFrameHeader + kOuterSize + kInnerSize + kTagSize;

// IEEE 802, local experimental EtherType 2.
inline constexpr std::uint16_t kSealedType = 0x88b6;

// `out` has at least kSealedFrameHeader bytes.
void write_sealed_header(PeerName source, PeerName destination, ByteSpan out);
bool names_match(ByteView frame, PeerName source, PeerName destination);
inline bool has_sealed_type(ByteView frame) {
  return frame.size() >= kSealedFrameHeader && frame[12] == Byte{kSealedType >> 8} &&
         frame[13] == Byte{kSealedType & 0xff};
}
// The names must be in it, too: pods may use the type among themselves.
inline bool is_sealed_frame(ByteView frame, PeerName source, PeerName destination) {
  return has_sealed_type(frame) && names_match(frame, source, destination);
}
// The sender's worker: its number decides which of ours opens the frame.
inline std::uint8_t stream_of_sealed(ByteView frame) {
  return frame.size() > kSealedFrameHeader + 1
             ? std::to_integer<std::uint8_t>(frame[kSealedFrameHeader + 1])
             : std::uint8_t{0};
}

}  // namespace weft::swift
