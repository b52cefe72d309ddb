// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/base_rules.h"

#include <algorithm>
#include <cstdio>
#include <initializer_list>
#include <span>

#include "plugin/npc/core/definition.h"
#include "plugin/npc/core/mesh_base.h"

namespace weft::npc {

namespace {

void add_line(std::string& out, std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts)
    out += part;
  out += '\n';
}

// ipvs takes packets at `input` 98 and 99, so ours comes after it. A chain of the bridge family at
// priority 0 sees no IPv4 while br_netfilter is on.
constexpr std::array<BaseChain, 14> kChains{{
    {"cut_in", Table::inet, "prerouting priority -199"},
    {"cut_out", Table::inet, "output priority -199"},
    {"seen", Table::inet, "forward priority 10"},
    {"egress", Table::inet, "postrouting priority 90"},
    {"ingress", Table::inet, "postrouting priority 91"},
    {"own_node", Table::inet, "input priority 101"},
    {"claims_node", Table::inet, ""},
    {"unsure", Table::inet, ""},
    {"dropped", Table::inet, ""},
    {"frames", Table::bridge, "forward priority 100"},
    {"seen_frames", Table::bridge, ""},
    {"to_node", Table::bridge, "input priority 100"},
    {"to_closed", Table::bridge, ""},
    {"from_closed", Table::bridge, ""},
}};

std::span<const BaseChain> chains_of(const NodePolicyOptions& options) {
  if (options.mesh) return kMeshChains;
  return kChains;
}

std::string hex(std::uint32_t value) {
  char text[16];
  std::snprintf(text, sizeof text, "0x%08x", value);
  return text;
}

std::string of_table(Table table) {
  return (table == Table::inet ? " inet " : " bridge ") + std::string(kTableName) + " ";
}

// Writes the rules of the base, chain by chain.
class BaseWriter {
 public:
  explicit BaseWriter(const NodePolicyOptions& options)
      : options_(options),
        bridge_("\"" + options.bridge + "\" "),
        seen_("meta mark and " + hex(options.packet_mark) + " != 0 "),
        end_(options.mode == Mode::enforce ? "counter drop" : "counter accept") {}

  std::string text() {
    if (options_.mesh) {
      for (const auto& [chain, text] : mesh_base_rules(options_))
        rule(chain, text);
      return std::move(out_);
    }
    for (const char* side : {"iifname ", "oifname "})
      rule("seen", side + bridge_ + "meta mark set meta mark or " + hex(options_.packet_mark));
    if (options_.mode == Mode::enforce) without_marks();
    inet_egress();
    inet_ingress();
    own_node();
    rule("unsure", end_);
    dropped();
    frames();
    to_closed();
    to_node();
    from_closed();
    return std::move(out_);
  }
  // After text().
  const std::map<std::string, std::size_t>& counts() const { return counts_; }

 private:
  void rule(std::string_view chain, const std::string& text) {
    ++counts_[std::string(chain)];
    const std::span<const BaseChain> chains = chains_of(options_);
    const auto known = std::ranges::find(chains, chain, &BaseChain::name);
    out_ += "add rule" + of_table(known->table) + std::string(chain) + " " + text + "\n";
  }

  // Matches what a process of this node sends, weaver's datagrams above all. Those to other hosts
  // have no connection that conntrack would call established, since answers come to another port.
  // Pods' sockets are of another network namespace, and do not match.
  static constexpr std::string_view kOwnSocket = "meta skuid 0-4294967295 ";
  static constexpr std::string_view kEstablished = "ct state established,related accept";

  // The mangle table runs before `egress` and `ingress`, and its rules may overwrite both marks. So
  // what a lost mark would let through is dropped earlier: packets of cut connections, and
  // forwarded packets that claim an address of this node and that no policy allows.
  void without_marks() {
    for (const char* chain : {"cut_in", "cut_out"})
      rule(chain, is_cut_match(options_) + "drop");
    rule("seen", std::string(kEstablished));
    rule("seen", "oifname != " + bridge_ + "accept");
    rule("seen", std::string(kNeighbours) + "accept");
    for (const char* judge :
         {"ip daddr vmap @ingress_of", "ip daddr @ingress_closed goto unsure",
          "ip6 daddr vmap @ingress_of6", "ip6 daddr @ingress_closed6 goto unsure"})
      rule("claims_node", judge);
    rule("seen", "fib saddr type local goto claims_node");
  }

  // Nearly all packets are of connections that were allowed, so those come first in each chain.
  // Connections that do not concern the bridge may have our bits from somebody else. What ipvs
  // sends on was never forwarded, and is known by its pod.
  void inet_egress() {
    const std::string cut = "ct mark and " + hex(cut_bits(options_));
    if (options_.mode == Mode::enforce) {
      rule("egress", cut + " == 0 " + std::string(kEstablished));
      rule("egress", cut + " != 0 " + seen_ + "drop");
      rule("egress", cut + " != 0 oifname " + bridge_ + "drop");
      rule("egress", cut + " != 0 ip saddr @egress_closed drop");
      rule("egress", cut + " != 0 ip6 saddr @egress_closed6 drop");
    } else {
      rule("egress", std::string(kEstablished));
    }
    rule("egress", std::string(kOwnSocket) + "accept");
    rule("egress", "ip saddr . ip daddr @itself accept");
    if (options_.multicast) rule("egress", "ip daddr 224.0.0.0/4 accept");
    rule("egress", "ip saddr vmap @egress_of");
    rule("egress", "ip saddr @egress_closed goto unsure");
    rule("egress", std::string(kNeighbours) + "accept");
    rule("egress", "ip6 saddr . ip6 daddr @itself6 accept");
    if (options_.multicast) rule("egress", "ip6 daddr ff00::/8 accept");
    rule("egress", "ip6 saddr vmap @egress_of6");
    rule("egress", "ip6 saddr @egress_closed6 goto unsure");
  }

  // The node's own packets were never forwarded and come from one of its addresses. The address
  // alone is no proof: anybody could claim to be the node.
  void inet_ingress() {
    rule("ingress", std::string(kEstablished));
    rule("ingress", "oifname != " + bridge_ + std::string(kOwnSocket) + "accept");
    rule("ingress", "ip saddr . ip daddr @itself accept");
    rule("ingress",
         "meta mark and " + hex(options_.packet_mark) + " == 0 fib saddr type local accept");
    rule("ingress", "ip daddr vmap @ingress_of");
    rule("ingress", "ip daddr @ingress_closed goto unsure");
    rule("ingress", std::string(kNeighbours) + "accept");
    rule("ingress", "ip6 saddr . ip6 daddr @itself6 accept");
    rule("ingress", "ip6 daddr vmap @ingress_of6");
    rule("ingress", "ip6 daddr @ingress_closed6 goto unsure");
  }

  void own_node() {
    rule("own_node", "iifname != " + bridge_ + "accept");
    if (options_.mode == Mode::enforce) {
      rule("own_node", "ct mark and " + hex(cut_bits(options_)) + " != 0 drop");
    }
    rule("own_node", std::string(kEstablished));
    rule("own_node", "ip saddr vmap @node_of");
    rule("own_node", std::string(kNeighbours) + "accept");
    rule("own_node", "ip6 saddr vmap @egress_of6");
  }

  // Counts connections by protocol and port; TCP by the first packet.
  void dropped() {
    const std::string count = " update @blocked { meta l4proto . th dport counter }";
    rule("dropped", "tcp flags & (fin | syn | rst | ack) == syn" + count);
    rule("dropped", "meta l4proto udp" + count);
    rule("dropped", "meta l4proto sctp" + count);
    rule("dropped", end_);
  }

  // IP passes here if its mark says that it has passed the IP hooks. So closed pods are unreachable
  // instead of open if br_netfilter is switched off. Those hooks know a pod by its addresses, and
  // every pod has one more of IPv6, the link-local one: so the source must be one that they know.
  void frames() {
    rule("frames", "ether type ip " + seen_ + "goto seen_frames");
    rule("frames", "ether type ip6 " + seen_ + "iifname . ip6 saddr @own6 goto seen_frames");
    rule("frames", "ip6 saddr != fe80::/10 " + seen_ + "iifname @routers6 goto seen_frames");
    if (options_.multicast) rule("frames", "ip6 daddr ff00::/8 iifname @with6 goto seen_frames");
    rule("frames", "iifname @closed_out jump from_closed");
    rule("frames", "oifname @closed_in goto to_closed");
    rule("seen_frames", "oifname @closed_in goto to_closed");
  }

  // A closed pod that was given no IPv6 address gets no IPv6 at all.
  void to_closed() {
    rule("to_closed", "ether type arp accept");
    rule("to_closed", "ether type ip " + seen_ + "oifname . ip daddr @own accept");
    rule("to_closed", "ether type ip " + seen_ + "oifname @routers accept");
    if (options_.multicast) rule("to_closed", "ether type ip ip daddr 224.0.0.0/4 accept");
    rule("to_closed", "ether type ip6 " + seen_ + "oifname . ip6 daddr @own6 accept");
    rule("to_closed", std::string(kNeighbours) + "oifname @with6 accept");
    rule("to_closed", std::string(kListeners) + "oifname @with6 accept");
    if (options_.multicast) rule("to_closed", "ip6 daddr ff00::/8 oifname @with6 accept");
    rule("to_closed",
         "ip6 daddr != fe80::/10 ip6 daddr != ff00::/8 " + seen_ + "oifname @routers6 accept");
    rule("to_closed", end_);
  }

  // What goes to the node, or is routed by it, passes the IP hooks for sure. They judge the sources
  // that they know. From a link-local one only what is for the link passes: ipvs would send the
  // rest on.
  void to_node() {
    rule("to_node", "ether type != ip6 accept");
    rule("to_node", "iifname . ip6 saddr @own6 accept");
    for (const std::string link : {"fe80::/10", "ff02::/16"})
      rule("to_node", "ip6 saddr fe80::/10 ip6 daddr " + link + " iifname != @closed_node accept");
    rule("to_node", "ip6 saddr != fe80::/10 iifname @routers6 accept");
    rule("to_node", "iifname @closed_out jump from_closed");
  }

  void from_closed() {
    rule("from_closed", "ether type arp return");
    rule("from_closed", std::string(kNeighbours) + "iifname @with6 return");
    rule("from_closed", std::string(kListeners) + "iifname @with6 return");
    rule("from_closed", end_);
  }

  const NodePolicyOptions& options_;
  const std::string bridge_, seen_, end_;
  std::string out_;
  std::map<std::string, std::size_t> counts_;
};

// Chains first, since their rules use the sets.
std::string render_deletions(const std::string& of, const std::set<std::string>& names) {
  std::string out;
  for (const std::string& name : names) {
    if (content_named(name, prefix::kChains)) add_line(out, {"delete chain", of, name});
  }
  for (const std::string& name : names) {
    if (content_named(name, prefix::kSets)) add_line(out, {"delete set", of, name});
  }
  return out;
}

// Empties the tables without deleting them: packets may slip past hooks that are being created
// again.
std::string render_clearing(const KernelTables& there) {
  std::string flush, remove;
  for (Table table : {Table::inet, Table::bridge}) {
    const auto& names = table == Table::inet ? there.inet_names : there.bridge_names;
    const std::string of = of_table(table);
    for (const BaseSet& set : kBaseSets) {
      const std::string name(set.name);
      if (set.table == table && names.contains(name)) {
        add_line(flush, {set.map ? "flush map" : "flush set", of, name});
      }
    }
    // Maps of an older base, which would keep chains from being deleted.
    for (const char* name : {"egress_to_itself", "ingress_from_itself"}) {
      if (names.contains(name)) add_line(flush, {"flush map", of, name});
    }
    if (!names.empty()) add_line(flush, {"flush table", of});
    remove += render_deletions(of, names);
  }
  return flush + remove;
}

std::string render_frame(const NodePolicyOptions& options, const std::string& marker) {
  std::string out;
  for (Table table : {Table::inet, Table::bridge}) {
    out += "add table" + of_table(table) + "\n";
    out += "add set" + of_table(table) + marker + " { type ipv4_addr; }\n";
  }
  for (const BaseSet& set : kBaseSets) {
    if (set.mesh && !options.mesh) continue;
    out += (set.map ? "add map" : "add set") + of_table(set.table) + std::string(set.name) +
           " { type " + std::string(set.type) + (set.map ? " : verdict; }\n" : "; }\n");
  }
  out += "add set" + of_table(Table::inet) +
         "blocked { type inet_proto . inet_service; size 4096; flags dynamic,timeout; "
         "timeout 1d; }\n";
  for (const BaseChain& chain : chains_of(options)) {
    out += "add chain" + of_table(chain.table) + std::string(chain.name);
    if (!chain.hook.empty()) {
      out += " { type filter hook " + std::string(chain.hook) + "; policy accept; }";
    }
    out += "\n";
  }
  return out;
}

std::string address_text(const BaseSet& set, std::string_view key) {
  const std::size_t size = set.type.starts_with("ipv4_addr") ? 4 : IpAddr::kSize;
  std::string out;
  for (std::size_t at = 0; at + size <= key.size(); at += size) {
    if (at != 0) out += " . ";
    out += IpAddr::from_wire(as_bytes(key.substr(at, size)))->text();
  }
  return out;
}

}  // namespace

const BaseSet* base_set(std::string_view name) {
  const auto* found = std::find_if(kBaseSets.begin(), kBaseSets.end(),
                                   [&](const BaseSet& set) { return set.name == name; });
  return found == kBaseSets.end() ? nullptr : found;
}

std::string is_cut_match(const NodePolicyOptions& options) {
  const std::string bits = hex(cut_bits(options));
  return "ct mark and " + bits + " == " + bits + " ";
}

std::string base_name(const NodePolicyOptions& options) {
  return content_name(prefix::kBase, render_frame(options, "") + BaseWriter(options).text());
}

bool filled_with_base(const BaseSet& set) {
  // The sets of access rules grant access, and must not be filled before the bridge table's.
  return set.table == Table::inet && !set.map && !set.mesh;
}

std::map<std::string, std::size_t> base_rule_counts(const NodePolicyOptions& options) {
  BaseWriter writer(options);
  (void)writer.text();
  return writer.counts();
}

std::string render_base_rules(const NodePolicyOptions& options) {
  std::string out = render_frame(options, base_name(options));
  for (const BaseChain& chain : chains_of(options))
    add_line(out, {"flush chain", of_table(chain.table), chain.name});
  return out + BaseWriter(options).text();
}

std::string render_base(const NodePolicyOptions& options, const KernelTables& there,
                        const LocalElements& closed, bool whole) {
  std::string out = (whole ? render_removal() : render_clearing(there)) +
                    render_frame(options, base_name(options));
  for (const auto& [name, elements] : closed) {
    const BaseSet* set = base_set(name);
    if (set == nullptr || !filled_with_base(*set) || elements.empty()) continue;
    std::string list;
    for (const auto& [key, chain] : elements)
      list += (list.empty() ? "" : ", ") + address_text(*set, key);
    add_line(out, {"add element", of_table(set->table), name, " { ", list, " }"});
  }
  return out + BaseWriter(options).text();
}

std::string render_removal() {
  std::string out;
  for (Table table : {Table::inet, Table::bridge}) {
    // Add before delete: deleting an absent table is an error.
    out += "add table" + of_table(table) + "\ndelete table" + of_table(table) + "\n";
  }
  return out;
}

}  // namespace weft::npc
