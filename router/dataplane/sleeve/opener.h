// SPDX-License-Identifier: Apache-2.0
// Decrypts the datagrams of one tunnel, rejects replays, and follows the sender's key renewals.
// docs/wire/sleeve.md.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "crypto/frame_box.h"
#include "router/dataplane/sleeve/replay_window.h"

namespace weft::sleeve {

enum class Opened : std::uint8_t { ok, malformed, forged, replayed };

class Opener {
 public:
  // A sender renews at most once for each heartbeat, and a tunnel ends when six are lost.
  static constexpr std::uint8_t kEpochsAheadMax = 8;

  // Without `renews`, all bits below the DF flag belong to the counter, as in Weave.
  Opener(crypto::FrameBox box, bool renews) : current_(std::move(box)), renews_(renews) {}

  // Decrypts a whole datagram in place.
  Opened open(ByteSpan datagram);
  // Returns whether the key has changed since the last heartbeat. If it has not, datagrams with the
  // previous key have had their time to arrive, and that key is erased.
  bool on_heartbeat();

 private:
  bool decrypt(std::uint64_t sequence, ByteSpan box);

  crypto::FrameBox current_;
  std::optional<crypto::FrameBox> previous_;
  bool renews_;
  bool renewed_ = false;
  std::uint8_t epoch_ = 0;
  ReplayWindow df_window_;
  ReplayWindow non_df_window_;
};

}  // namespace weft::sleeve
