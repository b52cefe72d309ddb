// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/compiler.h"

#include <algorithm>

#include "plugin/npc/core/internal/rule_writer.h"

namespace weft::npc {

namespace {

constexpr std::uint16_t kDnsPort = 53;

bool concerns_pod(const Policy& policy, const KnownPod& known, const Labels& labels,
                  Direction direction) {
  return policy.subject && policy.rules(direction) && policy.subject->matches(known.pod, labels);
}

DenyReason reason_of(const std::vector<const Policy*>& policies, Direction direction) {
  DenyReason reason{.ingress = direction == Direction::ingress};
  for (const Policy* policy : policies)
    reason.policies.push_back(policy->title());
  return reason;
}

std::string going_to(const std::string& chain) {
  return chain.empty() ? "accept" : "goto " + chain;
}

void append_titles(const std::vector<const Policy*>& policies, std::string& key) {
  for (const Policy* policy : policies)
    key.append(policy->title()).push_back('\n');
  key += '\n';
}

}  // namespace

void Compiler::forget() {
  lines_.clear();
  classes_.clear();
}

std::shared_ptr<const PodClass> Compiler::class_of(const KnownPod& pod, Family family) {
  const Labels labels = cluster_.labels_of(pod.pod.name_space);
  std::array<Applicable, 2> policies;
  std::string key(to_string(family));
  for (Direction direction : {Direction::ingress, Direction::egress}) {
    Applicable& found = policies[static_cast<std::size_t>(direction)];
    found = applicable(pod, labels, {direction, family});
    for (const Policies* tier : {&found.admin, &found.network, &found.baseline})
      append_titles(*tier, key);
  }
  auto known = classes_.find(key);
  if (known == classes_.end()) known = classes_.emplace(std::move(key), compile(policies)).first;
  return known->second;
}

Compiler::Applicable Compiler::applicable(const KnownPod& pod, const Labels& labels,
                                          Way way) const {
  Applicable out{.way = way};
  const std::string& name_space = pod.pod.name_space;
  const auto& policies = cluster_.network_policies();
  const auto end = policies.lower_bound(name_space + "0");  // '0' follows '/'
  for (auto at = policies.lower_bound(name_space + "/"); at != end; ++at) {
    if (concerns_pod(at->second, pod, labels, way.direction)) out.network.push_back(&at->second);
  }
  for (const Policy& policy : cluster_.cluster_policies()) {
    if (!concerns_pod(policy, pod, labels, way.direction)) continue;
    // The baseline does not apply to pods that NetworkPolicies isolate.
    if (policy.tier == Tier::admin) out.admin.push_back(&policy);
    if (policy.tier == Tier::baseline && out.network.empty()) out.baseline.push_back(&policy);
  }
  return out;
}

std::shared_ptr<const PodClass> Compiler::compile(const std::array<Applicable, 2>& policies) {
  PodClass out;
  const Applicable& in = policies[0];
  const Applicable& to = policies[1];
  out.isolated_ingress = !in.network.empty();
  out.isolated_egress = !to.network.empty();
  // Rules of ClusterNetworkPolicies apply to the pod's own node, too, even if that is open
  // otherwise.
  const bool concerned = to.cluster_wide() || !own_node_open_;
  if (concerned) out.own_node = class_chain(prefix::kOwnNode, to, own_node_open_, out.definitions);
  out.judges_itself = in.cluster_wide() || to.cluster_wide();
  out.ingress = class_chain(prefix::kIngress, in, false, out.definitions, branches(in, out));
  out.egress = class_chain(prefix::kEgress, to, false, out.definitions, branches(to, out));
  if (out.isolated_egress && !dns_allowed(to.network)) {
    out.without_dns = reason_of(to.network, Direction::egress).policies;
  }
  return std::make_shared<const PodClass>(std::move(out));
}

// The base has no maps for these ways: see kBaseSets.
Chain Compiler::branches(const Applicable& policies, PodClass& of) {
  const bool ipv6 = policies.way.family == Family::ipv6;
  Chain out;
  // A packet has no output interface in the hook `input` alone.
  if (ipv6 && policies.way.direction == Direction::egress) {
    out.rules.push_back("meta oif 0 " + going_to(of.own_node));
  }
  if (!of.judges_itself) return out;
  // What a pod sends to its own address never leaves it, so this came through a Service.
  // ClusterNetworkPolicies apply to that, and NetworkPolicies do not.
  const std::string chain =
      policies.cluster_wide() ? class_chain(prefix::kItself, policies, true, of.definitions) : "";
  out.rules.push_back(
      (ipv6 ? "ip6 saddr . ip6 daddr @itself_judged6 " : "ip saddr . ip daddr @itself_judged ") +
      going_to(chain));
  return out;
}

std::string Compiler::class_chain(char prefix, const Applicable& policies, bool cluster_wide_only,
                                  Definitions& into, Chain chain) {
  if (policies.admin.empty() && policies.network.empty() && policies.baseline.empty()) return "";
  const Way way = policies.way;
  if (!policies.admin.empty()) {
    chain.rules.push_back("jump " + tier_chain(prefix::kAdmin, policies.admin, way, into));
  }
  if (!policies.baseline.empty()) {
    chain.rules.push_back("jump " + tier_chain(prefix::kBaseline, policies.baseline, way, into));
  }
  if (policies.network.empty() || cluster_wide_only) {
    chain.rules.push_back("accept");
  } else {
    jump_to_policies(policies.network, way, chain.rules, into);
    chain.rules.push_back("goto " + define_deny(into, reason_of(policies.network, way.direction)));
  }
  return define(into, prefix, std::move(chain));
}

void Compiler::jump_to_policies(const Policies& policies, Way way, std::vector<std::string>& rules,
                                Definitions& into) {
  std::vector<std::string> jumps;
  for (const Policy* policy : policies) {
    const Lines& lines = lines_of(*policy, way);
    if (lines.rules.empty()) continue;  // it isolates, and allows nothing
    into.insert(lines.definitions.begin(), lines.definitions.end());
    jumps.push_back("jump " + define(into, prefix::kPolicy, Chain{.rules = lines.rules}));
  }
  // Policies of the same text share a chain, and their order does not matter.
  std::sort(jumps.begin(), jumps.end());
  jumps.erase(std::unique(jumps.begin(), jumps.end()), jumps.end());
  rules.insert(rules.end(), jumps.begin(), jumps.end());
}

// All policies of a tier are in one chain, or a Pass rule could not leave the tier.
std::string Compiler::tier_chain(char prefix, const Policies& policies, Way way,
                                 Definitions& into) {
  Chain chain;
  for (const Policy* policy : policies) {
    const Lines& lines = lines_of(*policy, way);
    chain.rules.insert(chain.rules.end(), lines.rules.begin(), lines.rules.end());
    into.insert(lines.definitions.begin(), lines.definitions.end());
  }
  return define(into, prefix, std::move(chain));
}

const Compiler::Lines& Compiler::lines_of(const Policy& policy, Way way) {
  const Direction direction = way.direction;
  std::string key = std::string(to_string(way.family)) +
                    (direction == Direction::ingress ? " in " : " out ") +
                    (policy.tier == Tier::network_policy ? "ns " : "") + policy.title();
  auto known = lines_.find(key);
  if (known != lines_.end()) return known->second;
  Lines lines;
  RuleWriter writer(cluster_, policy, direction, way.family, lines.rules, lines.definitions);
  std::size_t number = 0;
  for (const Rule& rule : *policy.rules(direction)) {
    ++number;
    std::string verdict = rule.action == Action::pass ? "return" : "accept";
    if (rule.action == Action::deny) {
      verdict =
          "goto " + define_deny(lines.definitions, {.ingress = direction == Direction::ingress,
                                                    .policies = {policy.title()},
                                                    .rule = number});
    }
    writer.write(rule, verdict);
  }
  return lines_.emplace(std::move(key), std::move(lines)).first->second;
}

// The rule's peers do not matter: a user who writes port 53 has thought of DNS.
bool Compiler::dns_allowed(const Policies& policies) const {
  auto named = [&](const PortMatch& port) {
    bool found = false;
    cluster_.each_pod([&](const KnownPod& known) {
      for (const NamedPort& candidate : known.pod.ports)
        found = found || (candidate.name == port.name && candidate.number == kDnsPort);
    });
    return found;
  };
  auto allows = [&](const PortMatch& port) {
    if (!port.name.empty()) return named(port);
    return port.protocol != Protocol::sctp && port.first <= kDnsPort && kDnsPort <= port.last;
  };
  for (const Policy* policy : policies) {
    for (const Rule& rule : *policy->egress) {
      if (!rule.ports || std::any_of(rule.ports->begin(), rule.ports->end(), allows)) return true;
    }
  }
  return false;
}

}  // namespace weft::npc
