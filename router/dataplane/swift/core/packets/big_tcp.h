// SPDX-License-Identifier: Apache-2.0
// BIG TCP: joined TCP packets of more than 64 KiB. Their IP length field is 0, and the kernel takes
// the length from the size of the write.
#pragma once

#include <array>
#include <span>

#include "router/dataplane/swift/core/output.h"

namespace weft::swift {

// The largest packet that the length fields of IPv4 and IPv6 can describe.
inline constexpr std::size_t kIpPacketMax = 65535;
// The largest joined frame. Twice as much is no faster.
inline constexpr std::size_t kBigFrameMax = std::size_t{256} << 10;

// The families in which the kernel accepts such packets.
struct BigTcp {
  bool ipv4 = false;
  bool ipv6 = false;
};

// Divides a BIG TCP packet of the Coalescer into ordinary GSO packets, without copying its payload.
class BigPacketSplitter {
 public:
  // The concatenation of these is a frame, for which the injection's virtio-net header holds.
  struct Part {
    ByteView headers;  // valid until the next call
    ByteView first_payload;
    std::span<const ByteView> more_payload;
  };

  static bool is_big(const Injection& injection);

  BigPacketSplitter(const Injection& injection, const Output& output);
  // False after the last.
  bool next(Part& part);

 private:
  // Ethernet, IPv6, and TCP with all options.
  static constexpr std::size_t kHeadersMax = 14 + 40 + 60;

  VnetHeader header_;
  std::span<const ByteView> pieces_;
  std::size_t pieces_done_ = 0;
  std::uint32_t payload_done_ = 0;
  std::array<Byte, kHeadersMax> headers_{};
};

}  // namespace weft::swift
