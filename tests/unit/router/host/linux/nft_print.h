// SPDX-License-Identifier: Apache-2.0
// Prints a transaction for nftables as `nft --debug=netlink` prints its own, so that both can be
// compared by eye and by a test.
#pragma once

#include <string>

#include "router/host/linux/nft_elements_wire.h"

namespace weft::linux_net::test {

// The expressions of all rules, one a line.
std::string print_rules(const NftBatch& batch);
// Sets and elements: "NAME TABLE FLAGS …", "element KEY : FLAGS".
std::string print_sets(const NftBatch& batch);

}  // namespace weft::linux_net::test
