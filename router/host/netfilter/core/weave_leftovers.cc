// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/core/weave_leftovers.h"

#include <algorithm>
#include <array>
#include <map>

#include "base/plain_word.h"
#include "base/text.h"

namespace weft::netfilter {
namespace {

constexpr std::string_view kControlPortComment = "Block non-local access to Weave Net control port";
constexpr std::string_view kOrderComment = R"(NOTE: this must go before \'-j KUBE-FORWARD\')";
// Marks packets for IPsec.
constexpr std::string_view kIpsecMark = "0x20000/0x20000";
constexpr std::string_view kNoMasqueradeSet = "weaver-no-masq-local";

bool is_npc_chain(std::string_view name) {
  return name == "WEAVE-NPC" || name.starts_with("WEAVE-NPC-");
}

bool in_part(bool of_npc, WeavePart part) {
  return part == WeavePart::all || of_npc == (part == WeavePart::npc);
}

// True for Weave's rules in FORWARD that log and drop what weave-npc's chains did not accept.
bool ends_npc(const IptablesRule& rule, const std::string& bridge) {
  const std::string text = rule.joined();
  const std::array known{"-o " + bridge + " --state NEW -j NFLOG --nflog-group 86",
                         "-o " + bridge + " --ctstate NEW -j NFLOG --nflog-group 86",
                         "-o " + bridge + " -j DROP"};
  return std::find(known.begin(), known.end(), text) != known.end();
}

// True for Weave's own rules in FORWARD, between bridge and world. `docker`: the bridge whose
// containers may not reach Weave's.
bool is_forwarding(const IptablesRule& rule, const std::string& bridge, const std::string& docker) {
  const std::string text = rule.joined();
  const std::array known{"-i " + bridge + " -o " + bridge + " -j ACCEPT",
                         "-i " + bridge + " ! -o " + bridge + " -j ACCEPT",
                         "-o " + bridge + " --ctstate RELATED,ESTABLISHED -j ACCEPT"};
  if (std::find(known.begin(), known.end(), text) != known.end()) return true;
  return !docker.empty() && text == "-i " + docker + " -o " + bridge + " -j DROP";
}

// True for rules that keep Docker's containers from the router's own ports.
bool guards_ports(const IptablesRule& rule) {
  const std::string_view port = rule.option("--dport");
  return rule.words.size() == 10 && rule.option("-j") == "DROP" && !rule.option("-i").empty() &&
         !rule.option("-d").empty() && (port == "6783" || port == "6784") &&
         (rule.option("-p") == "tcp" || rule.option("-p") == "udp");
}

// True for rules that let Docker's containers query weaveDNS.
bool lets_names_in(const IptablesRule& rule) {
  return rule.words.size() == 8 && rule.option("-j") == "ACCEPT" &&
         rule.option("--dport") == "53" && !rule.option("-i").empty() && !rule.option("-p").empty();
}

bool guards_ipsec(const IptablesRule& rule) {
  return rule.option("-j") == "DROP" && rule.option("--mark") == kIpsecMark &&
         rule.option("--pol") == "none";
}

class Plan {
 public:
  Plan(const IptablesTable& table, std::string_view bridge, WeavePart part)
      : table_(table), bridge_(bridge), part_(part) {
    for (const IptablesRule& rule : table.rules) {
      if (rule.chain == "INPUT" && guards_ports(rule)) docker_ = rule.option("-i");
    }
  }

  void add_to(Removal& out) const {
    std::string rules;
    std::string chains;
    std::map<std::string, std::size_t> kept;  // by chain
    for (const IptablesRule& rule : table_.rules) {
      if (is_weave_chain(rule.chain) || !is_weaves(rule) || !is_plain_word(rule.chain)) {
        ++kept[rule.chain];
        continue;
      }
      rules += render_deletion(rule, kept[rule.chain] + 1,
                               rule.chain == "INPUT" ? kControlPortComment : kOrderComment);
      ++out.rules;
    }
    for (const std::string_view verb : {"-F ", "-X "}) {
      for (const IptablesChain& chain : table_.chains) {
        if (is_meant(chain.name)) chains += std::string(verb) + chain.name + "\n";
      }
    }
    out.chains += static_cast<std::size_t>(
        std::count_if(table_.chains.begin(), table_.chains.end(),
                      [&](const IptablesChain& c) { return is_meant(c.name); }));
    if (rules.empty() && chains.empty()) return;
    out.input += "*" + table_.name + "\n" + rules + chains + "COMMIT\n";
  }

 private:
  // True for a chain of the part to remove.
  bool is_meant(std::string_view chain) const {
    return is_weave_chain(chain) && in_part(is_npc_chain(chain), part_);
  }

  bool has_chain(bool (*is_wanted)(std::string_view)) const {
    return std::any_of(table_.chains.begin(), table_.chains.end(),
                       [&](const IptablesChain& c) { return is_wanted(c.name); });
  }

  bool is_weaves(const IptablesRule& rule) const {
    for (const std::string_view target : {rule.option("-j"), rule.option("-g")})
      if (is_weave_chain(target)) return is_meant(target);
    if (table_.name != "filter") return false;
    if (rule.option("--comment") == kControlPortComment) return part_ != WeavePart::npc;
    // Administrators write the like of Weave's other single rules, too. Weave makes its own
    // together with its chains, and both are removed together.
    if (!has_chain(is_weave_chain)) return false;
    if (rule.chain == "FORWARD" && ends_npc(rule, bridge_)) {
      return has_chain(is_npc_chain) && in_part(true, part_);
    }
    if (part_ == WeavePart::npc) return false;
    if (rule.chain == "FORWARD") return is_forwarding(rule, bridge_, docker_);
    if (rule.chain == "OUTPUT") return guards_ipsec(rule);
    if (rule.chain != "INPUT") return false;
    if (guards_ports(rule)) return true;
    // Any program may have this rule; it is Weave's if Weave guards its ports from the same bridge.
    return !docker_.empty() && lets_names_in(rule) && rule.option("-i") == docker_;
  }

  const IptablesTable& table_;
  std::string bridge_;
  WeavePart part_;
  std::string docker_;  // the bridge that Weave was told of
};

}  // namespace

bool is_weave_chain(std::string_view name) {
  constexpr std::array kNames{std::string_view("WEAVE"), std::string_view("WEAVE-CANARY"),
                              std::string_view("WEAVE-EXPOSE"), std::string_view("WEAVE-NPC")};
  return std::find(kNames.begin(), kNames.end(), name) != kNames.end() ||
         ((name.starts_with("WEAVE-NPC-") || name.starts_with("WEAVE-IPSEC-")) &&
          is_plain_word(name));
}

Removal plan_weave_removal(const std::vector<IptablesTable>& tables, std::string_view bridge,
                           WeavePart part) {
  Removal out;
  for (const IptablesTable& table : tables)
    if (is_plain_word(table.name)) Plan(table, bridge, part).add_to(out);
  return out;
}

Removal plan_weave_set_removal(std::string_view names, WeavePart part) {
  Removal out;
  std::string members;
  std::string sets;
  for (std::string_view name : split(names, '\n')) {
    name = trim(name);
    if (name.find_first_of(" \t\r\v\f\"") != std::string_view::npos)
      continue;  // ipset would split it
    const bool of_npc = name.starts_with("weave-");
    if ((!of_npc && name != kNoMasqueradeSet) || !in_part(of_npc, part)) continue;
    members += "flush " + std::string(name) + "\n";
    sets += "destroy " + std::string(name) + "\n";
    ++out.chains;
  }
  out.input = members + sets;
  return out;
}

}  // namespace weft::netfilter
