// SPDX-License-Identifier: Apache-2.0
// The host that owns each container address, as a flat copy of the IPAM ring. Immutable: the
// control thread and all packet workers share one.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "base/address_mapping.h"
#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::overlay {

struct AddressOwners {
  struct Share {
    IpRange range;
    PeerName owner;

    friend bool operator==(const Share&, const Share&) = default;
  };

  std::vector<Share> shares;  // in order of address
  AddressMapping mapping{};
  std::set<PeerName> direct_only{};  // a direct path leads to them, but no route and no flood

  std::optional<PeerName> owner(const IpAddr& address) const;

  friend bool operator==(const AddressOwners&, const AddressOwners&) = default;
};

}  // namespace weft::overlay
