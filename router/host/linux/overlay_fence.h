// SPDX-License-Identifier: Apache-2.0
// Disconnects the bridge from the overlay in both directions, with an nftables table that outlives
// weaver. The host's own network, and traffic between its containers, are not affected.
#pragma once

#include "router/host/linux/owned_table.h"

namespace weft::linux_net {

inline constexpr std::string_view kFenceTable = "weft_fence";  // of the bridge family

// For OwnedTable::keep().
std::string render_overlay_fence();

}  // namespace weft::linux_net
