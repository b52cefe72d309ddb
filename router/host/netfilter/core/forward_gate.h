// SPDX-License-Identifier: Apache-2.0
// Another owner's filter at the forward hook: whether it drops our packets, and where our pair of
// accepts must be. An accept in our own table does not override a drop in another, since each table
// is evaluated. Pure; rules of iptables and of nftables are converted to one form.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"
#include "router/host/netfilter/core/iptables_text.h"

namespace weft::netfilter {

// Begins the comment of each of our rules in others' chains.
inline constexpr std::string_view kOurComment = "weft: pods of the bridge ";

// A rule's effect on a packet that no condition has matched.
struct GateRule {
  bool for_all = false;      // its verdict has no condition
  bool drops = false;        // or rejects
  std::string jumps_to;      // empty: it does not
  std::string comment;       // as it is written in the rule
  std::uint64_t handle = 0;  // nftables' number of it

  // Of nftables: the verdict has no condition, but for our bridge as the packet's interface.
  bool for_pods = false;
  bool accepts = false;
  bool to_bridge = false;  // only if the packet goes there, too
};

struct Gate {
  bool policy_drops = false;
  std::string chain;  // at the hook
  std::map<std::string, std::vector<GateRule>> rules;
};

// The first place where all packets that reach it are dropped: a rule's index from 0, or the number
// of rules for the policy. nullopt: nowhere.
std::optional<std::size_t> drops_at(const Gate& gate);

// True if the rules let through what pods send, to one another and elsewhere, as far as they ask
// for interfaces only.
bool lets_pods_out(const Gate& gate);

enum class GateNeed { nothing, insert, remove };
struct GateVerdict {
  GateNeed need = GateNeed::nothing;
  bool accepted = false;  // a pair of ours is in place and needed
  std::size_t before =
      0;  // insert: in front of this rule, counted without ours; or behind the last
  std::vector<std::size_t> ours;  // indices of our rules, to remove before anything is inserted
};
// Our pair belongs right before the rule that drops everything, so that its owner's earlier
// decisions stay in force.
GateVerdict judge(const Gate& gate, std::string_view bridge);

// The filter table of iptables-save; nullopt if it has no FORWARD.
std::optional<Gate> iptables_gate(const IptablesTable& filter);
// Input for iptables-restore --noflush that applies the verdict; empty: nothing to do.
std::string render_iptables(const IptablesTable& filter, const GateVerdict& verdict,
                            std::string_view bridge);

// With br_netfilter, a DOCKER-USER chain that ends with a drop would cut the mesh. This input for
// iptables-restore --noflush exempts traffic within the bridge from that drop alone. Without a
// bridge, it removes the exemption. Empty: nothing to do.
std::string render_mesh_exemption(const IptablesTable& filter, std::string_view bridge);
// Whether DOCKER-USER ends with a drop, and no rule before it is meant for new connections that
// leave the bridge's `subnets`. A rule that names only ports is taken to be for published ones.
bool drops_outbound(const IptablesTable& filter, std::string_view bridge,
                    const std::vector<IpNet>& subnets);

struct NftGate {
  std::string family;  // as in nft's language
  std::string table;
  Gate gate;  // a chain that was read and is empty has an entry without rules
};
struct NftChainName {
  std::string family;
  std::string table;
  std::string chain;
  friend bool operator==(const NftChainName&, const NftChainName&) = default;
};
// Whether a chain at the forward hook decides about IPv4 and is neither ours nor iptables'.
bool is_foreign_filter(const NftChainName& chain);
// A chain that was not read yet, and to which a chain that was read sends all packets.
std::optional<std::string> next_chain(const NftGate& gate);
// Commands in nft's language; empty: nothing to do.
std::string render_nft(const NftGate& gate, const GateVerdict& verdict, std::string_view bridge);

}  // namespace weft::netfilter
