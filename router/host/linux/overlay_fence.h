// SPDX-License-Identifier: Apache-2.0
// Disconnects the bridge from the overlay in both directions, with an nftables table that outlives
// weaver. The host's own network, and traffic between its containers, are not affected.
#pragma once

#include "router/host/linux/nft.h"

namespace weft::linux_net {

// Changes nothing if the table is there, or absent, already.
Result<void, Failure> set_overlay_fence(Nft& nft, bool fenced);

}  // namespace weft::linux_net
