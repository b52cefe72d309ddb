// SPDX-License-Identifier: Apache-2.0
// The hop count of a flooded frame, or the flag that its source reached every peer itself. It is
// one byte, which swift carries between peers that advertise `flood1`; see docs/wire/flooding.md.
#pragma once

#include <cstdint>

namespace weft::overlay {

//     | 0 | links crossed 7 |     all zeros: not marked
//     | 1 | peer digest 7 |       the source has sent a copy to every peer that needs one
class FloodMark {
 public:
  // The most links that a flood may cross. The kernel path's TTL gives unicast the same limit.
  static constexpr std::uint8_t kHopsMax = 64;

  // Not marked: the frame is no flood, or its link carries no marks.
  constexpr FloodMark() = default;
  static constexpr FloodMark from_wire(std::uint8_t byte) { return FloodMark(byte); }
  static constexpr FloodMark first_hop() { return FloodMark(1); }
  static constexpr FloodMark complete(std::uint8_t peer_digest) {
    return FloodMark(static_cast<std::uint8_t>(kComplete | peer_digest));
  }

  constexpr std::uint8_t wire() const { return byte_; }
  constexpr bool present() const { return byte_ != 0; }
  // Includes the link that brought the frame. An unmarked frame starts counting here.
  constexpr std::uint8_t hops() const { return present() && byte_ < kComplete ? byte_ : 1; }
  // The mark for the next link. Requires hops() <= kHopsMax.
  constexpr FloodMark next() const { return FloodMark(static_cast<std::uint8_t>(hops() + 1)); }

  friend constexpr bool operator==(FloodMark, FloodMark) = default;

 private:
  static constexpr std::uint8_t kComplete = 0x80;

  explicit constexpr FloodMark(std::uint8_t byte) : byte_(byte) {}

  std::uint8_t byte_ = 0;
};

}  // namespace weft::overlay
