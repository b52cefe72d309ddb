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

struct BaseChain {
  std::string_view name;
  Table table = Table::inet;
  std::string_view hook;  // empty: no base chain, others jump to it
};

// Neighbour discovery (RFC 4861) is IPv6's ARP. What a router has passed on has a lower hop limit,
// so this is no way out of the cluster.
inline constexpr std::string_view kNeighbours =
    "ip6 hoplimit 255 icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ";
// Without MLD (RFC 3810) a bridge that snoops stops passing solicitations.
inline constexpr std::string_view kListeners =
    "ip6 daddr ff02::/16 icmpv6 type { mld-listener-query, mld-listener-report, "
    "mld-listener-done, mld2-listener-report } ";

// Holds the stamp of the access rules in force, which weaver reads.
inline constexpr std::string_view kStampSet = "access_rules";

// Sets and maps of the base, by what they hold of this node's pods. The name of one for IPv6 is
// that of IPv4's with a 6. No map may be added: an older version that takes over empties the maps
// that it knows, and cannot delete a chain to which another one leads.
struct BaseSet {
  std::string_view name;
  Table table = Table::inet;
  std::string_view type;  // in nft's language
  std::size_t key_size = 4;
  bool map = false;
  bool mesh = false;  // only for access rules, whose tables no older version takes over
};
inline constexpr std::array<BaseSet, 28> kBaseSets{{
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
    {"rest_of", Table::inet, "nf_proto", 1, true, true},
    {"entry_of", Table::inet, "nf_proto", 1, true, true},
    {"containers", Table::inet, "ipv4_addr", 4, false, true},
    {"containers6", Table::inet, "ipv6_addr", 16, false, true},
    {"reserved", Table::bridge, "ipv4_addr", 4, false, true},
    {"reserved6", Table::bridge, "ipv6_addr", 16, false, true},
    {kStampSet, Table::bridge, "ifname", 16, false, true},
}};
const BaseSet* base_set(std::string_view name);

// Elements by the name of a base set: its keys in the kernel's form, each with its chain if it is a
// map.
using LocalElements = std::map<std::string, std::map<std::string, std::string>>;

// A match for connections that have all bits of the cut, with a trailing space. A single bit may be
// another program's.
std::string is_cut_match(const NodePolicyOptions& options);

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
