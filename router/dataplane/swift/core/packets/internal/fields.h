// SPDX-License-Identifier: Apache-2.0
// Big-endian fields at fixed offsets, inlined: the packet path reads and writes some twenty of them
// per datagram. Callers have checked the length.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"

namespace weft::swift {

// Offsets within the headers of RFC 791, 8200, 9293 and 768.
namespace ipv4_field {
inline constexpr std::size_t kTos = 1;
inline constexpr std::size_t kTotalLength = 2;
inline constexpr std::size_t kId = 4;
inline constexpr std::size_t kFragment = 6;  // flags and offset
inline constexpr std::size_t kProtocol = 9;
inline constexpr std::size_t kChecksum = 10;
inline constexpr std::size_t kAddresses = 12;
}  // namespace ipv4_field
namespace ipv6_field {
inline constexpr std::size_t kPayloadLength = 4;
inline constexpr std::size_t kNextHeader = 6;
inline constexpr std::size_t kHopLimit = 7;
inline constexpr std::size_t kAddresses = 8;
}  // namespace ipv6_field
namespace tcp_field {
inline constexpr std::size_t kSequence = 4;
inline constexpr std::size_t kAcknowledgement = 8;
inline constexpr std::size_t kDataOffset = 12;
inline constexpr std::size_t kFlags = 13;
inline constexpr std::size_t kWindow = 14;
inline constexpr std::size_t kChecksum = 16;
inline constexpr std::size_t kUrgentPointer = 18;
}  // namespace tcp_field
namespace tcp_flag {
inline constexpr std::uint8_t kFin = 0x01;
inline constexpr std::uint8_t kSyn = 0x02;
inline constexpr std::uint8_t kReset = 0x04;
inline constexpr std::uint8_t kPush = 0x08;
inline constexpr std::uint8_t kUrgent = 0x20;
inline constexpr std::uint8_t kCwr = 0x80;
// A segment with any of these is the last of its super-frame.
inline constexpr std::uint8_t kEnding = kFin | kSyn | kReset | kPush | kUrgent;
}  // namespace tcp_flag
namespace udp_field {
inline constexpr std::size_t kLength = 4;
inline constexpr std::size_t kChecksum = 6;
}  // namespace udp_field

}  // namespace weft::swift

namespace weft::swift::fields {

inline constexpr std::size_t kMacsSize = 12;  // both addresses at a frame's start

inline std::uint8_t u8(const Byte* at) {
  return std::to_integer<std::uint8_t>(*at);
}
inline std::uint16_t u16(const Byte* at) {
  std::uint16_t v = 0;
  std::memcpy(&v, at, sizeof v);
  return std::byteswap(v);
}
inline std::uint32_t u32(const Byte* at) {
  std::uint32_t v = 0;
  std::memcpy(&v, at, sizeof v);
  return std::byteswap(v);
}
inline std::uint64_t u64(const Byte* at) {
  std::uint64_t v = 0;
  std::memcpy(&v, at, sizeof v);
  return std::byteswap(v);
}
inline std::uint64_t u48(const Byte* at) {
  return std::uint64_t{u16(at)} << 32 | u32(at + 2);
}

inline void put_u16(Byte* at, std::uint16_t v) {
  v = std::byteswap(v);
  std::memcpy(at, &v, sizeof v);
}
inline void put_u32(Byte* at, std::uint32_t v) {
  v = std::byteswap(v);
  std::memcpy(at, &v, sizeof v);
}
inline void put_u64(Byte* at, std::uint64_t v) {
  v = std::byteswap(v);
  std::memcpy(at, &v, sizeof v);
}
inline void put_u48(Byte* at, std::uint64_t v) {
  put_u16(at, static_cast<std::uint16_t>(v >> 32));
  put_u32(at + 2, static_cast<std::uint32_t>(v));
}

// Ones' complement arithmetic (RFC 1071) on sums that are kept wide until the end.
inline std::uint32_t sum_of(const Byte* at, std::size_t even_size) {
  std::uint32_t sum = 0;
  for (std::size_t i = 0; i < even_size; i += 2)
    sum += u16(at + i);
  return sum;
}
inline std::uint16_t folded(std::uint32_t sum) {
  sum = (sum & 0xffffU) + (sum >> 16);
  return static_cast<std::uint16_t>(sum + (sum >> 16));
}

}  // namespace weft::swift::fields
