// SPDX-License-Identifier: Apache-2.0
// The end of a TCP connection or of UDP datagrams, of either family (RFC 5952, section 6).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ip_addr.h"

namespace weft {

struct Endpoint {
  IpAddr ip = Ipv4Addr{};  // not "::", so that no socket takes IPv6 unless somebody says so
  std::uint16_t port = 0;
  std::uint32_t scope = 0;  // index of the interface that a link-local address belongs to

  // "10.0.0.1:6783", "[fd99::1]:6783"; the port is required.
  static std::optional<Endpoint> parse(std::string_view text);
  // Without the scope, which means nothing to another host.
  std::string text() const;
  constexpr Endpoint with_port(std::uint16_t other) const { return {ip, other, scope}; }
  friend constexpr auto operator<=>(const Endpoint&, const Endpoint&) = default;
};

// The address as it stands before a port: IPv6 in brackets.
std::string bracketed(const IpAddr& ip);

// Bytes of the IP header, without options, and of UDP's.
constexpr std::size_t ip_udp_size(Family family) {
  return family == Family::ipv4 ? 20 + 8 : 40 + 8;
}

// The families by which a socket sends and receives.
struct SocketFamilies {
  bool ipv4 = true;
  bool ipv6 = false;

  // "::" takes both, any other address its own.
  static constexpr SocketFamilies bound_to(const IpAddr& ip) {
    return {.ipv4 = ip.is_ipv4() || ip == IpAddr(), .ipv6 = !ip.is_ipv4()};
  }
  constexpr bool has(Family family) const { return family == Family::ipv4 ? ipv4 : ipv6; }
};

}  // namespace weft
