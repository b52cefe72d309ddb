// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/sleeve/opener.h"

#include "router/dataplane/sleeve/wire.h"

namespace weft::sleeve {

Opened Opener::open(ByteSpan datagram) {
  if (datagram.size() < kSealedOverhead) return Opened::malformed;
  const std::uint64_t sequence = load_u64(datagram.subspan(kSenderSize));
  if (!decrypt(sequence, datagram.subspan(kSenderSize + kSequenceSize))) return Opened::forged;
  ReplayWindow& window = (sequence & kDfBit) != 0 ? df_window_ : non_df_window_;
  const std::uint64_t counter = sequence & ~(renews_ ? kDfBit | kEpochBits : kDfBit);
  return window.accept(counter) ? Opened::ok : Opened::replayed;
}

bool Opener::decrypt(std::uint64_t sequence, ByteSpan box) {
  const auto epoch = static_cast<std::uint8_t>(sequence >> kEpochShift);
  const auto ahead = static_cast<std::uint8_t>(epoch - epoch_);
  if (!renews_ || ahead == 0) return current_.open(sequence, box);
  if (ahead == UINT8_MAX) return previous_ && previous_->open(sequence, box);
  if (ahead > kEpochsAheadMax) return false;
  crypto::FrameBox before = current_;
  for (std::uint8_t step = 1; step < ahead; ++step)
    before = before.renewed();
  crypto::FrameBox latest = before.renewed();
  if (!latest.open(sequence, box)) return false;
  previous_ = std::move(before);
  current_ = std::move(latest);
  epoch_ = epoch;
  renewed_ = true;
  return true;
}

bool Opener::on_heartbeat() {
  if (!renewed_) previous_.reset();
  return std::exchange(renewed_, false);
}

}  // namespace weft::sleeve
