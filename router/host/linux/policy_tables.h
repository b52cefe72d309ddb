// SPDX-License-Identifier: Apache-2.0
// The nftables tables by which weave-npc enforces network policies. They outlive it on purpose.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"
#include "router/host/linux/nft.h"

namespace weft::linux_net {

// In the families inet and bridge.
inline constexpr std::string_view kPolicyTable = "weft-policy";

Result<bool> has_policy_tables(Nft& nft);
// Absent is a success. Also removes kClosedTable.
Result<> remove_policy_tables(Nft& nft);

// The name of an element of this set of the bridge family says which access rules the tables hold.
inline constexpr std::string_view kRulesStampSet = "access_rules";
// Empty: they hold none, or there are no tables.
Result<std::string> read_rules_stamp(Nft& nft);

// The commands for the time from a boot until weave-npc replaces the tables: nothing is bridged
// from `ranges`, or routed from `sources` to the bridge. Docker may start containers without
// weaver.
std::string render_boot_policy(const std::string& bridge, const std::vector<IpNet>& ranges,
                               const std::vector<IpNet>& sources);
inline constexpr std::string_view kBootStamp = "boot";

// This table of the bridge family drops all but ARP that the kernel path brings to the bridge,
// since those frames bypass weaver.
inline constexpr std::string_view kClosedTable = "weft_closed";
// For OwnedTable::keep().
std::string render_closed_table();
Result<> open_overlay_port(Nft& nft);

}  // namespace weft::linux_net
