// SPDX-License-Identifier: Apache-2.0
// Sets, maps of verdicts, and their elements, from nft's language to messages. Pure.
#pragma once

#include "router/host/linux/internal/nft_command.h"
#include "router/host/linux/internal/nft_expressions.h"
#include "router/host/linux/internal/nft_words.h"

namespace weft::linux_net {

// `{ type A . B; flags …; elements = { … }; }`, or with `typeof FIELD . FIELD`
void write_nft_set(const NftCommand& command);
// `{ a . b, c . d }`. What an element is of shows in its form, since the set may be older than the
// transaction: an interface's name in quotes, an address, or a number of 32 hexadecimal digits.
void write_nft_elements(const NftCommand& command);
// `{ a, b-c }` in a rule. The set belongs to that rule, and the kernel names it.
NftSetRef write_nft_rule_set(const NftCommand& rule, const NftType& type);

}  // namespace weft::linux_net
