// SPDX-License-Identifier: Apache-2.0
// The fixed part of both tables: hooks, the sets and maps that name this node's closed pods, and
// the rules that lead from one to the other. plugin/npc/core/README.md explains it line by line.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "plugin/npc/core/kernel_step.h"
#include "plugin/npc/core/node_policy.h"

namespace weft::npc {

// Sets and maps of the base, by what they hold of this node's pods. The name of one for IPv6 is
// that of IPv4's with a 6. No map may be added: an older version that takes over empties the maps
// that it knows, and cannot delete a chain to which another one leads.
struct BaseSet {
  std::string_view name;
  Table table = Table::inet;
  std::string_view type;  // in nft's language
  std::size_t key_size = 4;
  bool map = false;
};
inline constexpr std::array<BaseSet, 21> kBaseSets{{
    {"egress_of", Table::inet, "ipv4_addr", 4, true},
    {"ingress_of", Table::inet, "ipv4_addr", 4, true},
    {"node_of", Table::inet, "ipv4_addr", 4, true},
    {"egress_closed", Table::inet, "ipv4_addr", 4, false},
    {"ingress_closed", Table::inet, "ipv4_addr", 4, false},
    {"itself", Table::inet, "ipv4_addr . ipv4_addr", 8, false},
    {"itself_judged", Table::inet, "ipv4_addr . ipv4_addr", 8, false},
    {"egress_of6", Table::inet, "ipv6_addr", 16, true},
    {"ingress_of6", Table::inet, "ipv6_addr", 16, true},
    {"egress_closed6", Table::inet, "ipv6_addr", 16, false},
    {"ingress_closed6", Table::inet, "ipv6_addr", 16, false},
    {"itself6", Table::inet, "ipv6_addr . ipv6_addr", 32, false},
    {"itself_judged6", Table::inet, "ipv6_addr . ipv6_addr", 32, false},
    {"closed_in", Table::bridge, "ifname", 16, false},
    {"closed_out", Table::bridge, "ifname", 16, false},
    {"closed_node", Table::bridge, "ifname", 16, false},
    {"own", Table::bridge, "ifname . ipv4_addr", 20, false},
    {"routers", Table::bridge, "ifname", 16, false},
    {"with6", Table::bridge, "ifname", 16, false},
    {"own6", Table::bridge, "ifname . ipv6_addr", 32, false},
    {"routers6", Table::bridge, "ifname", 16, false},
}};
const BaseSet* base_set(std::string_view name);

// Elements by the name of a base set: its keys in the kernel's form, each with its chain if it is a
// map.
using LocalElements = std::map<std::string, std::map<std::string, std::string>>;

// The name of an empty set in both tables that says which base they hold.
std::string base_name(const NodePolicyOptions& options);

// One transaction that leaves only the base, whatever `there` was, and fills the sets of `closed`
// that hold addresses. From then on closed pods are closed, until chains make exceptions. `whole`:
// with new tables, for old ones that do not take the base.
std::string render_base(const NodePolicyOptions& options, const KernelTables& there,
                        const LocalElements& closed, bool whole);
// Commands that write the base's rules again, and leave elements as they are.
std::string render_base_rules(const NodePolicyOptions& options);
// The number of rules of each chain of the base.
std::map<std::string, std::size_t> base_rule_counts(const NodePolicyOptions& options);
// Whether render_base fills this set.
bool filled_with_base(const BaseSet& set);

// Commands that remove both tables.
std::string render_removal();

}  // namespace weft::npc
