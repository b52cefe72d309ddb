// SPDX-License-Identifier: Apache-2.0
// The fixed chains of both tables for access rules, which deny by default: unlike NetworkPolicy
// they also judge addresses that nobody has reported, and the host itself. See README.md.
#pragma once

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "plugin/npc/core/base_rules.h"

namespace weft::npc {

// Counts packets whose mark another program has overwritten.
inline constexpr std::string_view kUnmarkedChain = "unmarked";

// `unsure` and `from_closed` have the names by which a flushed table is recognized.
inline constexpr std::array<BaseChain, 26> kMeshChains{{
    {"cut_in", Table::inet, "prerouting priority -199"},
    {"cut_out", Table::inet, "output priority -199"},
    {"entered", Table::inet, "prerouting priority 1000"},
    {"leaving", Table::inet, "postrouting priority -400"},
    {"forwarded", Table::inet, "forward priority 10"},
    {"own_node", Table::inet, "input priority 101"},
    {"from_bridge", Table::inet, ""},
    {"to_bridge", Table::inet, ""},
    {"link_control", Table::inet, ""},
    {"judge", Table::inet, ""},
    {"by_target", Table::inet, ""},
    {"by_source", Table::inet, ""},
    {"by_rest", Table::inet, ""},
    {"by_entry", Table::inet, ""},
    {kUnmarkedChain, Table::inet, ""},
    {"unsure", Table::inet, ""},
    {"denied", Table::inet, ""},
    {"dropped", Table::inet, ""},
    {"arrival", Table::bridge, "prerouting priority -200"},
    {"from_overlay", Table::bridge, ""},
    {"mark_bridged", Table::bridge, "forward priority -10"},  // br_netfilter is at -1
    {"mark_routed", Table::bridge, "input priority 200"},
    {"mark_local", Table::bridge, ""},
    {"frames", Table::bridge, "forward priority 100"},
    {"to_closed", Table::bridge, ""},
    {"from_closed", Table::bridge, ""},
}};

// The bridge's port to other hosts has one of these names.
inline constexpr std::array<std::string_view, 2> kOverlayPorts{"vethwe-tap", "vethwe-bridge"};
// The packet mark of frames that came by any other port of the bridge. Marks only ever grant
// access, so a packet that loses its mark is treated as coming from another host.
inline constexpr std::uint32_t kLocalMark = 0x02000000;

// Clients get their ports from here upward on Linux, and from the upper half of that elsewhere.
inline constexpr std::uint16_t kClientPortMin = 32'768;

// A match for packets that have none of these bits, with a trailing space.
std::string lacks_mark(std::uint32_t bits);

// Each rule with its chain, in order.
std::vector<std::pair<std::string_view, std::string>> mesh_base_rules(
    const NodePolicyOptions& options);

}  // namespace weft::npc
