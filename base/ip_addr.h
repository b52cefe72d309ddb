// SPDX-License-Identifier: Apache-2.0
// IP addresses and prefixes of either family, and their texts (RFC 4291, RFC 5952). Where only IPv4
// can be meant, as in the ring, the types are those of base/ip.h.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ip.h"
#include "base/mac.h"

namespace weft {

enum class Family : std::uint8_t { ipv4, ipv6 };

inline constexpr std::array kFamilies{Family::ipv4, Family::ipv6};

// "IPv4", "IPv6"
std::string_view to_string(Family family);

// IPv4 is kept in the kernel's form, ::ffff:a.b.c.d, so both ways to write it are one address.
class IpAddr {
 public:
  static constexpr std::size_t kSize = 16;
  using Octets = std::array<std::byte, kSize>;

  constexpr IpAddr() = default;  // ::
  constexpr explicit IpAddr(const Octets& octets) : octets_(octets) {}
  constexpr IpAddr(Ipv4Addr address) {  // NOLINT(google-explicit-constructor): each is one
    octets_[10] = octets_[11] = std::byte{0xff};
    for (std::size_t i = 0; i < 4; ++i)
      octets_[kSize - 1 - i] = static_cast<std::byte>(address.value >> (8 * i));
  }

  // Without zone and length.
  static std::optional<IpAddr> parse(std::string_view text);
  // 4 or 16 bytes, as a packet or the kernel has them.
  static std::optional<IpAddr> from_wire(ByteView bytes);
  // 0.0.0.0 or ::
  static constexpr IpAddr unspecified(Family family) {
    return family == Family::ipv4 ? IpAddr(Ipv4Addr{}) : IpAddr();
  }

  constexpr bool is_ipv4() const {
    for (std::size_t i = 0; i < 10; ++i)
      if (octets_[i] != std::byte{0}) return false;
    return octets_[10] == std::byte{0xff} && octets_[11] == std::byte{0xff};
  }
  constexpr Family family() const { return is_ipv4() ? Family::ipv4 : Family::ipv6; }
  constexpr std::optional<Ipv4Addr> ipv4() const {
    return is_ipv4() ? std::optional(last_32_bits()) : std::nullopt;
  }
  constexpr Ipv4Addr last_32_bits() const {
    Ipv4Addr out;
    for (std::size_t i = kSize - 4; i < kSize; ++i)
      out.value = out.value << 8 | std::to_integer<std::uint32_t>(octets_[i]);
    return out;
  }

  constexpr const Octets& octets() const { return octets_; }
  // 4 or 16 bytes, which live as long as this address.
  ByteView wire() const { return ByteView(octets_).last(is_ipv4() ? 4 : kSize); }

  // Each of these for both families.
  bool any() const { return *this == unspecified(family()); }
  bool loopback() const;
  bool link_local() const;
  bool multicast() const;

  std::string text() const;
  friend constexpr auto operator<=>(const IpAddr&, const IpAddr&) = default;

 private:
  Octets octets_{};
};

// An address with a prefix length of its family; it may have host bits set ("fd10::5/64").
class IpNet {
 public:
  constexpr IpNet() = default;
  constexpr IpNet(Cidr cidr)  // NOLINT(google-explicit-constructor): each is one
      : addr_(cidr.addr()), prefix_len_(cidr.prefix_len()) {}

  // nullopt if the length is more than the family has bits.
  static std::optional<IpNet> make(const IpAddr& addr, unsigned prefix_len);
  // ::ffff:10.0.0.0/104 is 10.0.0.0/8.
  static std::optional<IpNet> parse(std::string_view text);
  // /32 or /128.
  static IpNet single(const IpAddr& addr);
  // 0.0.0.0/0 or ::/0.
  static IpNet all(Family family);

  constexpr const IpAddr& addr() const { return addr_; }
  constexpr std::uint8_t prefix_len() const { return prefix_len_; }
  constexpr Family family() const { return addr_.family(); }
  std::optional<Cidr> ipv4() const;

  IpAddr first() const;
  IpAddr last() const;
  IpNet subnet() const { return {first(), prefix_len_}; }
  bool is_subnet() const { return first() == addr_; }
  // Never an address of the other family: ::/0 holds no IPv4 address.
  bool contains(const IpAddr& address) const;
  bool overlaps(const IpNet& other) const { return contains(other.addr_) || other.contains(addr_); }

  std::string text() const;
  friend constexpr auto operator<=>(const IpNet&, const IpNet&) = default;

 private:
  constexpr IpNet(const IpAddr& addr, std::uint8_t prefix_len)
      : addr_(addr), prefix_len_(prefix_len) {}
  IpAddr with_host_bits(std::byte bits) const;

  IpAddr addr_;
  std::uint8_t prefix_len_ = 128;
};

// fe80::/64 with the interface identifier that a kernel makes of a MAC (RFC 4291, appendix A).
IpAddr link_local_of(MacAddr mac);

}  // namespace weft
