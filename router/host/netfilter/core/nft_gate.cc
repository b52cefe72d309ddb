// SPDX-License-Identifier: Apache-2.0
// The forward gate for nftables.
#include <algorithm>

#include "router/host/netfilter/core/forward_gate.h"

namespace weft::netfilter {
namespace {

constexpr std::string_view kOurTable = "weft";

// iptables-nft keeps its rules in tables of these names; only iptables-nft should change them.
bool is_iptables(const NftChainName& chain) {
  return chain.family != "inet" && chain.table == "filter" && chain.chain == "FORWARD";
}

// A name that would end its quotes cannot stand in a command. nft itself makes none.
bool can_be_quoted(std::string_view name) {
  return std::none_of(name.begin(), name.end(), [](char c) { return c == '"' || c == '\n'; });
}

std::string place(const NftGate& gate) {
  return " rule " + gate.family + " \"" + gate.table + "\" \"" + gate.gate.chain + "\" ";
}

}  // namespace

bool is_foreign_filter(const NftChainName& chain) {
  const bool sees_ip = chain.family == "ip" || chain.family == "ip6" || chain.family == "inet";
  return sees_ip && chain.table != kOurTable && !is_iptables(chain) && can_be_quoted(chain.table) &&
         can_be_quoted(chain.chain);
}

std::optional<std::string> next_chain(const NftGate& gate) {
  const auto& read = gate.gate.rules;
  if (!read.contains(gate.gate.chain)) return gate.gate.chain;
  for (const auto& [name, rules] : read) {
    for (const GateRule& rule : rules) {
      if (!rule.jumps_to.empty() && !read.contains(rule.jumps_to)) return rule.jumps_to;
    }
  }
  return std::nullopt;
}

std::string render_nft(const NftGate& gate, const GateVerdict& verdict, std::string_view bridge) {
  if (verdict.need == GateNeed::nothing) return "";
  std::string commands;
  std::vector<GateRule> others;
  const auto found = gate.gate.rules.find(gate.gate.chain);
  const auto rules = found == gate.gate.rules.end() ? std::vector<GateRule>() : found->second;
  for (std::size_t i = 0; i < rules.size(); ++i) {
    if (std::find(verdict.ours.begin(), verdict.ours.end(), i) == verdict.ours.end()) {
      others.push_back(rules[i]);
      continue;
    }
    commands += "delete" + place(gate) + "handle " + std::to_string(rules[i].handle) + "\n";
  }
  for (const char* direction : {"iifname", "oifname"}) {
    if (verdict.need != GateNeed::insert) break;
    const bool last = verdict.before >= others.size();
    commands += (last ? "add" : "insert") + place(gate);
    // In front of that one.
    if (!last) commands += "handle " + std::to_string(others[verdict.before].handle) + " ";
    commands += std::string(direction) + " \"" + std::string(bridge) + "\" accept comment \"" +
                std::string(kOurComment) + std::string(bridge) + "\"\n";
  }
  return commands;
}

}  // namespace weft::netfilter
