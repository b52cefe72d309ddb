// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/address_owners.h"

#include <algorithm>

namespace weft::overlay {

std::optional<PeerName> AddressOwners::owner(const IpAddr& address) const {
  const auto number = mapping.number_of(address);
  if (!number) return std::nullopt;
  const auto at = std::ranges::upper_bound(shares, *number, {},
                                           [](const Share& share) { return share.range.end; });
  if (at == shares.end() || !at->range.contains(*number)) return std::nullopt;
  return at->owner;
}

}  // namespace weft::overlay
