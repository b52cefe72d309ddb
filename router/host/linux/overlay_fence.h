// SPDX-License-Identifier: Apache-2.0
// Disconnects the bridge, or single addresses, from the overlay in both directions, with an
// nftables table that outlives weaver. The host's own network, and traffic between its containers,
// are not affected.
#pragma once

#include <vector>

#include "base/ip_addr.h"
#include "router/host/linux/owned_table.h"

namespace weft::linux_net {

inline constexpr std::string_view kFenceTable = "weft_fence";  // of the bridge family

// Both are for OwnedTable::keep(). Without addresses, there is no table.
std::string render_overlay_fence();
std::string render_address_fence(const std::vector<IpAddr>& addresses);

bool has_fence_table();

}  // namespace weft::linux_net
