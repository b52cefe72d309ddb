// SPDX-License-Identifier: Apache-2.0
// The echo request and reply of `weave ping`: an Ethernet frame between two daemons, which takes
// the same path as containers' frames. docs/wire/tcp.md.
//
//     | destination's name 6 | source's name 6 | 88b6 | 00 | kind 1 | id 8 | MTU 2 | padding … |
//
// It starts like an end-to-end encrypted frame, so the kernel path passes it to user space, and
// older versions discard it. No swift datagram starts with a zero byte.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/peer_name.h"

namespace weft::overlay {

struct PingFrame {
  static constexpr std::size_t kSizeMin = 60;

  PeerName source;
  PeerName destination;
  bool reply = false;
  std::uint64_t id = 0;
  std::uint16_t mtu = 0;        // of the sender's first hop to the destination
  std::size_t size = kSizeMin;  // of the whole frame

  Bytes write() const;
  // Returns nothing unless it is a ping frame between these two peers.
  static std::optional<PingFrame> parse(ByteView frame, PeerName source, PeerName destination);
  friend bool operator==(const PingFrame&, const PingFrame&) = default;
};

// A cheap test for the packet path: false for every frame that parse() rejects by its type.
inline bool has_ping_type(ByteView frame) {
  return frame.size() >= PingFrame::kSizeMin && frame[12] == Byte{0x88} &&
         frame[13] == Byte{0xb6} && frame[14] == Byte{0};
}

// An echo or a message of a trace, which the control thread takes on any path.
bool is_ping_frame(ByteView frame, PeerName source, PeerName destination);

// Further kinds carry messages: the first two over a direct path that has no relay, and the others
// over any path. Short ones are padded.
enum class PathMessage : std::uint8_t {
  key_exchange = 3,
  state = 4,
  trace_request = 5,
  trace_reply = 6
};
Bytes write_path_frame(PathMessage kind, PeerName source, PeerName destination, ByteView message);
// The message; empty for another frame.
ByteView path_message_in(PathMessage kind, ByteView frame, PeerName source, PeerName destination);

}  // namespace weft::overlay
