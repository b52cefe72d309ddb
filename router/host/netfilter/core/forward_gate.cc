// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/core/forward_gate.h"

#include <algorithm>
#include <set>

#include "base/plain_word.h"

namespace weft::netfilter {
namespace {

// The operator's rules for containers. Even if they end in a drop, ours must not bypass them.
constexpr std::string_view kDockerUserChain = "DOCKER-USER";

bool is_ours(const GateRule& rule) {
  return std::string_view(rule.comment).starts_with(kOurComment);
}

// True if the rule drops all packets that reach it; `dropping` lists chains known to do so.
bool drops_all(const GateRule& rule, const std::set<std::string>& dropping) {
  return rule.for_all && (rule.drops || dropping.contains(rule.jumps_to));
}

// Chains that drop all packets that no condition has matched. Repeats until none is added, since a
// jump may lead to a chain that is listed later.
std::set<std::string> dropping_chains(const Gate& gate) {
  std::set<std::string> out;
  for (bool grown = true; grown;) {
    grown = false;
    for (const auto& [name, rules] : gate.rules) {
      if (name == gate.chain || name == kDockerUserChain || out.contains(name)) continue;
      grown |= std::any_of(rules.begin(), rules.end(),
                           [&](const GateRule& rule) { return drops_all(rule, out); }) &&
               out.insert(name).second;
    }
  }
  return out;
}

const std::vector<GateRule>& at_hook(const Gate& gate) {
  static const std::vector<GateRule> kNone;
  const auto found = gate.rules.find(gate.chain);
  return found == gate.rules.end() ? kNone : found->second;
}

// Rules that are followed for one packet: firewalld has some twenty on the way to a zone's.
constexpr int kStepsMax = 10'000;

// Follows a packet that a pod sends.
bool passes(const Gate& gate, bool to_bridge) {
  struct Place {
    const std::vector<GateRule>* rules;
    std::size_t next;
  };
  std::vector<Place> places{{&at_hook(gate), 0}};
  for (int step = 0; step < kStepsMax && !places.empty(); ++step) {
    Place& place = places.back();
    if (place.next == place.rules->size()) {
      places.pop_back();
      continue;
    }
    const GateRule& rule = (*place.rules)[place.next++];
    if (!rule.for_pods || (rule.to_bridge && !to_bridge)) continue;
    if (rule.accepts || rule.drops) return rule.accepts;
    const auto target = gate.rules.find(rule.jumps_to);
    if (rule.jumps_to.empty()) {
      places.pop_back();  // it returns
    } else if (target != gate.rules.end()) {
      places.push_back({&target->second, 0});
    }
  }
  return places.empty() && !gate.policy_drops;
}

constexpr std::string_view kReject = "REJECT";

GateRule iptables_rule(const IptablesRule& rule, const IptablesTable& filter) {
  std::string_view target = rule.option("-j");
  if (target.empty()) target = rule.option("-g");
  // A comment is not a condition.
  const std::size_t first = !rule.words.empty() && rule.words[0] == "--comment" ? 2 : 0;
  const bool verdict_first =
      rule.words.size() > first && (rule.words[first] == "-j" || rule.words[first] == "-g");
  const bool is_chain =
      std::any_of(filter.chains.begin(), filter.chains.end(),
                  [&](const IptablesChain& chain) { return chain.name == target; });
  return {.for_all = verdict_first,
          .drops = target == "DROP" || target == kReject,
          .jumps_to = is_chain ? std::string(target) : "",
          .comment = std::string(rule.option("--comment"))};
}

std::string iptables_accept(std::string_view direction, std::string_view bridge) {
  return std::string(direction) + " " + std::string(bridge) + " -m comment --comment \"" +
         std::string(kOurComment) + std::string(bridge) + "\" -j ACCEPT";
}

std::string delete_ours(const IptablesRule& rule, std::size_t number) {
  const std::string device(rule.option(rule.option("-i").empty() ? "-o" : "-i"));
  return render_deletion(rule, number,
                         is_plain_word(device) ? std::string(kOurComment) + device : "");
}

bool has_one_caller(const Gate& gate, const std::string& chain) {
  std::ptrdiff_t callers = 0;
  for (const auto& [name, rules] : gate.rules)
    callers += std::ranges::count(rules, chain, &GateRule::jumps_to);
  return callers == 1;
}

bool logs(const IptablesRule& rule) {
  return rule.option("-j") == "LOG" || rule.option("-j") == "NFLOG";
}

// The rules that log directly before a drop belong to it.
std::size_t start_of_drop(const IptablesTable& filter, const std::string& chain, std::size_t drop) {
  std::size_t index = 0, start = 0;
  for (const IptablesRule& rule : filter.rules) {
    if (rule.chain == chain && ++index <= drop && !logs(rule)) start = index;
  }
  return start;
}

// The operator's rules that may let packets pass DOCKER-USER, also in the chains behind it.
std::vector<const IptablesRule*> allowing_rules(const IptablesTable& filter, const Gate& gate) {
  std::set<std::string> chains{std::string(kDockerUserChain)};
  for (std::size_t known = 0; known != chains.size();) {
    known = chains.size();
    for (const auto& [name, rules] : gate.rules) {
      for (const GateRule& rule : rules)
        if (chains.contains(name)) chains.insert(rule.jumps_to);
    }
  }
  const std::set<std::string> dropping = dropping_chains(gate);
  std::vector<const IptablesRule*> out;
  for (const IptablesRule& rule : filter.rules) {
    if (!chains.contains(rule.chain)) continue;
    const GateRule parsed = iptables_rule(rule, filter);
    if (!is_ours(parsed) && !parsed.drops && !dropping.contains(parsed.jumps_to) && !logs(rule))
      out.push_back(&rule);
  }
  return out;
}

bool is_negated(const IptablesRule& rule, std::string_view option) {
  const auto at = std::ranges::find(rule.words, option);
  return at != rule.words.begin() && at != rule.words.end() && *std::prev(at) == "!";
}

bool names_device(const IptablesRule& rule, std::string_view option, std::string_view device) {
  return rule.option(option) == device && !is_negated(rule, option);
}

// An operator who allows some traffic within the mesh means the final drop for the rest of it.
bool has_allow_list_for_mesh(const IptablesTable& filter, const Gate& gate,
                             const std::string& bridge) {
  return std::ranges::any_of(allowing_rules(filter, gate), [&](const IptablesRule* rule) {
    return names_device(*rule, "-i", bridge) && names_device(*rule, "-o", bridge);
  });
}

bool allows_outbound(const IptablesRule& rule, std::string_view bridge,
                     const std::vector<IpNet>& subnets) {
  for (const char* option : {"--ctstate", "--state"}) {
    const std::string_view states = rule.option(option);
    const bool has_new = states.find("NEW") != std::string_view::npos;
    if (!states.empty() && has_new == is_negated(rule, option)) return false;
  }
  const std::string_view in = rule.option("-i");
  const bool is_bridge =
      in.ends_with('+') ? bridge.starts_with(in.substr(0, in.size() - 1)) : in == bridge;
  if (!in.empty() && is_bridge == is_negated(rule, "-i")) return false;
  const auto source = IpNet::parse(rule.option("-s"));
  const auto overlaps = [&source](const IpNet& subnet) {
    return source->overlaps(subnet);
  };
  if (source && std::ranges::any_of(subnets, overlaps) == is_negated(rule, "-s")) return false;
  if (names_device(rule, "-o", bridge)) return false;
  return !in.empty() || source || !rule.option("-o").empty() || !rule.option("-d").empty();
}

bool only_logs_and_drops(const IptablesTable& filter, const std::string& chain) {
  return std::ranges::all_of(filter.rules, [&](const IptablesRule& rule) {
    return rule.chain != chain || logs(rule) || drops_all(iptables_rule(rule, filter), {});
  });
}

// The index of the final drop in DOCKER-USER, and in the chains that only continue it. An exemption
// in a chain with several callers could undo an explicit drop, so it goes before the jump.
std::map<std::string, std::size_t> final_drops(const IptablesTable& filter, const Gate& gate) {
  std::map<std::string, std::size_t> out;
  if (!gate.rules.contains(std::string(kDockerUserChain))) return out;
  const std::set<std::string> dropping = dropping_chains(gate);
  for (std::vector<std::string> chains{std::string(kDockerUserChain)}; !chains.empty();) {
    const auto& [chain, rules] = *gate.rules.find(chains.back());
    chains.pop_back();
    for (std::size_t i = 0; i < rules.size() && !out.contains(chain); ++i) {
      if (!drops_all(rules[i], dropping)) continue;
      if (rules[i].drops || only_logs_and_drops(filter, rules[i].jumps_to)) {
        out[chain] = start_of_drop(filter, chain, i);
      } else if (is_plain_word(rules[i].jumps_to) && has_one_caller(gate, rules[i].jumps_to)) {
        chains.push_back(rules[i].jumps_to);
      }
    }
  }
  return out;
}

}  // namespace

std::optional<std::size_t> drops_at(const Gate& gate) {
  const auto dropping = dropping_chains(gate);
  const std::vector<GateRule>& rules = at_hook(gate);
  const auto at = std::find_if(rules.begin(), rules.end(),
                               [&](const GateRule& rule) { return drops_all(rule, dropping); });
  if (at == rules.end() && !gate.policy_drops) return std::nullopt;
  return static_cast<std::size_t>(at - rules.begin());
}

bool lets_pods_out(const Gate& gate) {
  return passes(gate, true) && passes(gate, false);
}

GateVerdict judge(const Gate& gate, std::string_view bridge) {
  GateVerdict out;
  const std::string comment = std::string(kOurComment) + std::string(bridge);
  const std::vector<GateRule>& rules = at_hook(gate);
  bool only_this_bridge = true;
  for (std::size_t i = 0; i < rules.size(); ++i) {
    if (!is_ours(rules[i])) continue;
    out.ours.push_back(i);
    only_this_bridge &= rules[i].comment == comment;
  }
  const auto at = drops_at(gate);
  if (!at) {
    out.need = out.ours.empty() ? GateNeed::nothing : GateNeed::remove;
    return out;
  }
  const auto in_front = static_cast<std::size_t>(
      std::count_if(out.ours.begin(), out.ours.end(), [&](std::size_t i) { return i < *at; }));
  out.accepted = out.ours.size() == 2 && in_front == 2 && only_this_bridge;
  for (std::size_t i = 0; out.accepted && i < *at; ++i)
    out.accepted = i < out.ours.front() || rules[i].jumps_to != kDockerUserChain;
  if (out.accepted) return out;
  out.need = GateNeed::insert;
  out.before = *at - in_front;
  return out;
}

std::optional<Gate> iptables_gate(const IptablesTable& filter) {
  const auto forward = std::find_if(filter.chains.begin(), filter.chains.end(),
                                    [](const IptablesChain& c) { return c.name == "FORWARD"; });
  if (forward == filter.chains.end()) return std::nullopt;
  Gate gate{.policy_drops = forward->policy == "DROP", .chain = "FORWARD", .rules = {}};
  for (const IptablesRule& rule : filter.rules)
    gate.rules[rule.chain].push_back(iptables_rule(rule, filter));
  return gate;
}

std::string render_iptables(const IptablesTable& filter, const GateVerdict& verdict,
                            std::string_view bridge) {
  if (verdict.need == GateNeed::nothing) return "";
  std::string out = "*filter\n";
  std::size_t place = 0, deleted = 0;
  for (const IptablesRule& rule : filter.rules) {
    if (rule.chain != "FORWARD") continue;
    if (std::find(verdict.ours.begin(), verdict.ours.end(), place) != verdict.ours.end()) {
      out += delete_ours(rule, place + 1 - deleted++);
    }
    ++place;
  }
  if (verdict.need == GateNeed::insert) {
    // iptables counts from 1; the number of rules plus one appends.
    out += "-I FORWARD " + std::to_string(verdict.before + 1) + " " +
           iptables_accept("-o", bridge) + "\n-I FORWARD " + std::to_string(verdict.before + 1) +
           " " + iptables_accept("-i", bridge) + "\n";
  }
  return out + "COMMIT\n";
}

std::string render_mesh_exemption(const IptablesTable& filter, std::string_view bridge) {
  const auto gate = iptables_gate(filter);
  if (!gate) return "";
  const std::string name(bridge);
  const std::string exemption = "-i " + name + " -o " + name + " -m comment --comment \"" +
                                std::string(kOurComment) + name + "\" -j RETURN";
  std::map<std::string, std::size_t> drops, read, kept;  // by chain
  if (!bridge.empty() && !has_allow_list_for_mesh(filter, *gate, name))
    drops = final_drops(filter, *gate);
  // Deletions come first, because one by text would also match a rule that was just inserted.
  std::string deletions, insertions;
  bool is_right = true;
  std::size_t found = 0;
  for (const IptablesRule& rule : filter.rules) {
    if (rule.chain == gate->chain || !is_plain_word(rule.chain)) continue;
    const std::size_t index = read[rule.chain]++;
    const auto drop = drops.find(rule.chain);
    if (rule.option("--comment").starts_with(kOurComment) && rule.option("-j") == "RETURN") {
      ++found;
      is_right &= drop != drops.end() && drop->second == index + 1 && rule.text == exemption;
      deletions += delete_ours(rule, kept[rule.chain] + 1);
      continue;
    }
    const std::size_t number = ++kept[rule.chain];
    if (drop != drops.end() && drop->second == index)
      insertions += "-I " + rule.chain + " " + std::to_string(number) + " " + exemption + "\n";
  }
  return is_right && found == drops.size() ? "" : "*filter\n" + deletions + insertions + "COMMIT\n";
}

bool drops_outbound(const IptablesTable& filter, std::string_view bridge,
                    const std::vector<IpNet>& subnets) {
  const auto gate = iptables_gate(filter);
  if (!gate || final_drops(filter, *gate).empty()) return false;
  return std::ranges::none_of(allowing_rules(filter, *gate), [&](const IptablesRule* rule) {
    return allows_outbound(*rule, bridge, subnets);
  });
}

}  // namespace weft::netfilter
