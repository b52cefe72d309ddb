// SPDX-License-Identifier: Apache-2.0
// The layout of swift datagrams, big endian. One datagram carries one frame or one segment of a
// super-frame; format to the byte in docs/wire/swift.md:
//
//     | kind 1 | stream 1 | epoch 2 | receiver index 4 | counter 8 |     authenticated
//     | type and flags 1 | a 1 | b 1 | flood mark 1 |                    sealed
//     | names 12 if relayed | body |                                     sealed
//     | tag 16 |                                                         sealed datagrams only
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "router/dataplane/forwarding/flood_mark.h"

namespace weft::swift {

inline constexpr std::size_t kOuterSize = 16;
inline constexpr std::size_t kInnerSize = 4;
inline constexpr std::size_t kNamesSize = 12;
inline constexpr std::size_t kTagSize = 16;
// The largest prefix between the outer header and the Ethernet frame.
inline constexpr std::size_t kPrefixMax = kInnerSize + kNamesSize;
// The largest UDP payload in an IPv4 packet.
inline constexpr std::size_t kDatagramMax = 65507;
inline constexpr int kPathMtuMax = static_cast<int>(kDatagramMax + ip_udp_size(Family::ipv4));
// Bytes of a path's MTU that one frame's Ethernet header and ours take: the pods' MTU must leave
// them free, relays included.
constexpr int overhead_max(Family family) {
  return static_cast<int>(ip_udp_size(family) + kOuterSize + kPrefixMax + 14 + kTagSize);
}

// The first byte. Odd, unlike any sleeve datagram's: that begins with a peer's name.
enum class Kind : std::uint8_t { sealed = 0x01, plain = 0x03 };

struct Outer {
  Kind kind = Kind::sealed;
  std::uint8_t stream = 0;  // see thread_layout.h
  std::uint16_t epoch = 0;  // the low half
  std::uint32_t index = 0;  // of the receiver
  std::uint64_t counter = 0;

  // nullopt: too short, or an unknown first byte.
  static std::optional<Outer> parse(ByteView datagram);
  // `out` has at least kOuterSize bytes.
  void write(ByteSpan out) const;
  friend bool operator==(const Outer&, const Outer&) = default;
};

enum class InnerType : std::uint8_t { frame = 0, probe = 1, fragment = 2 };

struct Inner {
  InnerType type = InnerType::frame;
  // With frame: the checksum at start + offset holds the pseudo-header's sum only.
  bool partial_checksum = false;
  bool relayed = false;  // the names follow
  // For a frame with a partial checksum: its start and offset. For a fragment: its index, and the
  // number of fragments. For a probe: its kind, and 1 if from the main port. Else 0.
  std::uint8_t a = 0;
  std::uint8_t b = 0;
  overlay::FloodMark mark{};  // not with probe

  // nullopt: too short, or flags or values that no sender writes.
  static std::optional<Inner> parse(ByteView text);
  // `out` has at least kInnerSize bytes.
  void write(ByteSpan out) const;
  friend bool operator==(const Inner&, const Inner&) = default;
};

// heartbeat and mtu_probe are requests; echo and mtu_echo answer them with the same number.
enum class ProbeKind : std::uint8_t { heartbeat = 1, echo = 2, mtu_probe = 3, mtu_echo = 4 };

//     | number 8 | packet size 2 | seen address 4 | seen port 2 | zeros … |
struct Probe {
  static constexpr std::size_t kSize = 16;

  ProbeKind kind = ProbeKind::heartbeat;
  // Sent from the port that we receive on, so that an answer to its source arrives even if the path
  // translates ports. Else from the port of the stream.
  bool main_port = false;
  std::uint64_t number = 0;
  // mtu_probe and mtu_echo: size of the outer IP packet of the probe, else 0. The probe is padded
  // to it, the echo is not.
  std::uint16_t packet_size = 0;
  // Echoes: the answered datagram's source, as its receiver saw it. Port tests: the tested port.
  Endpoint seen;

  // Of the body. An address of IPv6 follows the others' bytes, and leaves zeros in place of IPv4's.
  std::size_t size() const { return kSize + (seen.ip.is_ipv4() ? 0 : IpAddr::kSize); }

  // `text` is the whole sealed text. nullopt: not a probe, too short, or an unknown kind.
  static std::optional<Probe> parse(ByteView text);
  // Writes the inner header, the body and padding: all of `out`, at least kInnerSize + size().
  void write(ByteSpan out) const;
  friend bool operator==(const Probe&, const Probe&) = default;
};

}  // namespace weft::swift
