// SPDX-License-Identifier: Apache-2.0
// The part of nft's language that Weft's rules are written in, compiled to the netlink messages of
// one transaction. Nothing of the host's ruleset is read, so what others have in their tables, and
// which version of nft made it, cannot matter. Pure.
//
//   add|delete|flush table FAMILY TABLE [{ flags owner; }]
//   add|delete|flush chain FAMILY TABLE CHAIN [{ type … hook … priority N; policy …; }]
//   add|insert rule FAMILY TABLE CHAIN [handle N] …, delete rule FAMILY TABLE CHAIN handle N
//   add|delete|flush set|map FAMILY TABLE SET [{ type …; … }]
//   add|delete element FAMILY TABLE SET { … }
//
// It means what nft(8) says, or is refused.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "router/host/linux/nft_elements_wire.h"

namespace weft::linux_net {

struct NftScript {
  NftBatch batch;  // changes nothing if its last message is its first
  // By message, from the batch's first: the line that it came from, counted from 1.
  std::vector<std::uint32_t> line_of;
};

// One command a line; empty lines are left out. Messages are numbered from `first`. A failure reads
// like "line 3: no ipv4_addr: 10.0.0".
Result<NftScript, Failure> compile_nft(std::string_view text, std::uint32_t first);

}  // namespace weft::linux_net
