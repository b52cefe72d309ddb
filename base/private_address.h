// SPDX-License-Identifier: Apache-2.0
// Private addresses (RFC 1918, 6598 and 4193), which lead to a different machine at each site.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/ip_addr.h"

namespace weft {

inline bool is_private_address(const IpAddr& address) {
  if (!address.is_ipv4()) return (address.octets()[0] >> 1) == std::byte{0xfc >> 1};
  const std::uint32_t ip = address.last_32_bits().value;
  const auto lies_in = [ip](std::uint32_t network, unsigned length) {
    return (ip ^ network) >> (32 - length) == 0;
  };
  return lies_in(0x0a000000, 8) || lies_in(0xac100000, 12) || lies_in(0xc0a80000, 16) ||
         lies_in(0x64400000, 10);
}

}  // namespace weft
