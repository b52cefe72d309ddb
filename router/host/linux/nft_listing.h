// SPDX-License-Identifier: Apache-2.0
// Chains and rules of nftables, read from the kernel's netlink messages (linux/netfilter/
// nf_tables.h). Pure. Of a rule only what it does to every packet is read: other people's
// conditions may be of kinds that this version does not know.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "router/host/linux/nft.h"

namespace weft::linux_net {

// One message, aligned to 4. nullopt: it is no chain, or one that Nft::chains() leaves out.
std::optional<NftChain> parse_nft_chain(ByteView message);
// nullopt: it is no rule.
std::optional<NftRule> parse_nft_rule(ByteView message);

}  // namespace weft::linux_net
