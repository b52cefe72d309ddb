// SPDX-License-Identifier: Apache-2.0
// Helpers of both policy parsers. No field may go unnoticed.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "plugin/npc/core/policy.h"

namespace weft::npc {

// Returns the first field of an object that is set and not among `known`; or "" if there is none.
std::string unknown_field(const Json& object, std::initializer_list<std::string_view> known);

// What of a list is not supported: "a list of 60000 rules, more than 10000,"; "": nothing.
std::string list_problem(const Json& list, std::size_t max, const std::string& what);

// The kind of an IP block. A mapped one (::ffff:10.0.0.0/104) is valid and matches nothing: it is
// written as IPv6, and no packet of IPv6 has such an address.
enum class BlockKind : std::uint8_t { addresses, mapped, invalid };
BlockKind parse_block(const Json* value, IpNet& out);

// A number of 1 to 65535, or nullopt.
std::optional<std::uint16_t> port_number(const Json* value);

// Joins ranges of ports that meet or overlap, and keeps named ports as they are. Sorted.
std::vector<PortMatch> merged(std::vector<PortMatch> ports);

}  // namespace weft::npc
