// SPDX-License-Identifier: Apache-2.0
// The layout of sleeve datagrams, big endian:
//
//     plain:   sender 6 | frame*
//     sealed:  sender 6 | sequence and DF 8 | tag 16 | frame*, encrypted
//     frame:   source 6 | destination 6 | length 2 | Ethernet frame
//
// `sender` is the neighbour that sent this datagram, `source` and `destination` the peers between
// which the frame travels. Source: weave router/sleeve.go; see docs/wire/sleeve.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/peer_name.h"

namespace weft::sleeve {

inline constexpr std::size_t kSenderSize = 6;
inline constexpr std::size_t kSequenceSize = 8;
inline constexpr std::size_t kTagSize = 16;
inline constexpr std::size_t kPlainOverhead = kSenderSize;
inline constexpr std::size_t kSealedOverhead = kSenderSize + kSequenceSize + kTagSize;
inline constexpr std::size_t kFrameHeaderSize = 14;
inline constexpr std::size_t kEthernetSize = 14;
// The largest UDP payload in an IPv4 packet.
inline constexpr std::size_t kUdpPayloadMax = 65507;
// The most frames that a sender puts into one datagram, even if there is room: Weave's limit.
inline constexpr int kFramesPerDatagramMax = 100;
inline constexpr std::uint64_t kDfBit = std::uint64_t{1} << 63;
// Between hosts that renew keys, the eight bits below it count the renewals, modulo 256.
inline constexpr unsigned kEpochShift = 55;
inline constexpr std::uint64_t kEpochBits = std::uint64_t{0xff} << kEpochShift;

// A special frame has 14 zero bytes where the Ethernet header would be; its length tells its kind.
inline constexpr std::size_t kHeartbeatSize = 22;             // then the connection's UID, 8 bytes
inline constexpr std::size_t kFragmentationTestSize = 60001;  // then zeros, as all others
inline constexpr std::size_t kPathMtuProbeSize = 60000;       // counts as an MTU test

// Tags of control messages, see forwarding/control_wire.h.
inline constexpr std::uint8_t kControlHeartbeatSeen =
    1;  // body, between Weft hosts: flags, 2 bytes
inline constexpr std::uint8_t kControlFragmentsArrive = 2;
inline constexpr std::uint8_t kControlMtuVerified = 3;  // body: MTU, 2 bytes
inline constexpr std::uint16_t kFlagJoinsPieces = 1;

// A part of a frame that is too large for a path which drops IP fragments. Its header reads as a
// multicast source address, so no host forwards a container's frame that looks like one.
//
//     ff * 8 | serial 4 | index 1 | count 1 | bytes
struct Piece {
  static constexpr std::size_t kHeaderSize = 14;
  static constexpr std::size_t kCountMax = 255;

  std::uint32_t serial = 0;  // of the frame, within its tunnel
  std::uint8_t index = 0;
  std::uint8_t count = 0;
  ByteView bytes;

  static std::optional<Piece> parse(ByteView frame);
  // `out` has room for the header and the bytes.
  void write(ByteSpan out) const;
};

struct Frame {
  PeerName source;
  PeerName destination;
  ByteView bytes;
};

// The frames of a decrypted datagram, in order. Everything after a damaged frame is ignored.
class FrameReader {
 public:
  explicit FrameReader(ByteView plain) : rest_(plain) {}

  std::optional<Frame> next();
  // The datagram ended inside a frame, or with garbage. The frames before it are good.
  bool malformed() const { return malformed_; }

 private:
  ByteView rest_;
  bool malformed_ = false;
};

// The sender's name, or nullopt if the datagram is too short to have one.
std::optional<PeerName> parse_sender(ByteView datagram);

// Writes the 14 bytes before a frame of `size` bytes, at most 65,535.
void write_frame_header(ByteSpan out, PeerName source, PeerName destination, std::size_t size);

}  // namespace weft::sleeve
