// SPDX-License-Identifier: Apache-2.0
// The floods that a host has lately delivered or relayed, and which neighbors brought them. Copies
// of one frame reach different threads, so all threads of a data plane share these logs. They
// take no lock: a race or a collision only forgets a frame, which lets a duplicate pass.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::overlay {

// Names a flooded frame. All its copies have the same hash, by whichever overlay they come.
struct FloodId {
  static FloodId of(PeerName source, ByteView frame);

  PeerName source;
  std::uint64_t hash = 0;
};

class FloodLog {
 public:
  // An overloaded relay delays its copy by seconds.
  static constexpr std::chrono::seconds kWindow{5};

  // Whether the frame is in the log, and `sender` brings it for the first time since. A neighbor
  // that brings it twice shows that the source has sent it again. `sender` may be unknown.
  bool is_late_copy(TimePoint now, FloodId flood, PeerName sender);
  // Enters the frame and returns true, unless it is a late copy.
  bool enter(TimePoint now, FloodId flood, PeerName sender);

 private:
  static constexpr std::size_t kFrames = 2048;

  struct Entry {
    // Covers the frame's hash and the other two fields, so a half-written entry matches no frame.
    std::atomic<std::uint64_t> check{0};
    std::atomic<std::uint64_t> until{0};
    std::atomic<std::uint64_t> sender{0};
  };

  std::array<Entry, kFrames> entries_{};
  // Hashes of an entry and another neighbor that has brought its frame since.
  std::array<std::atomic<std::uint64_t>, kFrames> senders_{};
};

struct FloodLogs {
  FloodLog delivered;
  FloodLog relayed;
};

// One step of a multiplicative hash. It needs no key: a peer that could aim at a collision could
// also send the frame itself.
constexpr std::uint64_t mix_word(std::uint64_t hash, std::uint64_t word) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15U;
  hash = (hash ^ word) * kGoldenRatio;
  return hash ^ (hash >> 32);
}

}  // namespace weft::overlay
