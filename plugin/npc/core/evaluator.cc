// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/evaluator.h"

#include <algorithm>

namespace weft::npc {

namespace {

using Why = Ruling::Why;

// One connection, seen from one of its ends.
class Evaluator {
 public:
  Evaluator(const Cluster& cluster, const EvaluatorOptions& options, const Connection& connection,
            Direction direction)
      : cluster_(cluster),
        options_(options),
        connection_(connection),
        direction_(direction),
        peer_address_(direction == Direction::ingress ? connection.from : connection.to),
        subject_(cluster.owner(direction == Direction::ingress ? connection.to : connection.from)),
        peer_(cluster.owner(peer_address_)) {
    if (subject_ != nullptr) subject_labels_ = cluster.labels_of(subject_->pod.name_space);
    if (peer_ != nullptr) peer_labels_ = cluster.labels_of(peer_->pod.name_space);
  }

  Ruling rule() const {
    if (subject_ == nullptr) return {.why = Why::no_pod};
    const bool to_group = direction_ == Direction::egress && peer_address_.multicast();
    if (to_group && options_.multicast) return {.why = Why::multicast};
    const bool own_node = from_own_node();
    if (own_node && direction_ == Direction::ingress) return {.why = Why::own_node};
    if (auto admin = cluster_wide(Tier::admin)) return *admin;
    if (auto isolated = of_namespace()) {
      if (peer_ == subject_) return {.why = Why::itself};
      if (own_node && options_.own_node_open) return {.why = Why::own_node};
      return *isolated;
    }
    if (auto baseline = cluster_wide(Tier::baseline)) return *baseline;
    return {.why = peer_ == subject_ ? Why::itself : Why::not_isolated};
  }

 private:
  // Whether the peer is the node on which the subject runs.
  bool from_own_node() const { return cluster_.is_address_of(subject_->pod.node, peer_address_); }

  bool concerns(const Policy& policy) const {
    return policy.subject && policy.rules(direction_) &&
           policy.subject->matches(subject_->pod, subject_labels_);
  }

  // The ruling of the tier's first matching rule; none if no rule matches, or that one is a Pass.
  std::optional<Ruling> cluster_wide(Tier tier) const {
    for (const Policy& policy : cluster_.cluster_policies()) {
      if (policy.tier != tier || !concerns(policy)) continue;
      const std::vector<Rule>& rules = *policy.rules(direction_);
      auto first =
          std::find_if(rules.begin(), rules.end(), [&](const Rule& r) { return match(r); });
      if (first == rules.end()) continue;
      if (first->action == Action::pass) return std::nullopt;
      const bool accept = first->action == Action::accept;
      return Ruling{.allowed = accept,
                    .why = accept ? Why::accepted : Why::denied,
                    .policies = {policy.title()},
                    .rule = static_cast<std::size_t>(first - rules.begin()) + 1,
                    .rule_name = first->name};
    }
    return std::nullopt;
  }

  // The ruling of the NetworkPolicies in the subject's namespace; none if no policy isolates it.
  std::optional<Ruling> of_namespace() const {
    Ruling closed{.allowed = false, .why = Why::isolated};
    const auto& policies = cluster_.network_policies();
    const std::string& name_space = subject_->pod.name_space;
    const auto end = policies.lower_bound(name_space + "0");  // '0' follows '/'
    for (auto at = policies.lower_bound(name_space + "/"); at != end; ++at) {
      const Policy& policy = at->second;
      if (!concerns(policy)) continue;
      closed.policies.push_back(policy.title());
      const std::vector<Rule>& rules = *policy.rules(direction_);
      auto first =
          std::find_if(rules.begin(), rules.end(), [&](const Rule& r) { return match(r); });
      if (first == rules.end()) continue;
      return Ruling{.why = Why::accepted,
                    .policies = {policy.title()},
                    .rule = static_cast<std::size_t>(first - rules.begin()) + 1};
    }
    if (closed.policies.empty()) return std::nullopt;
    return closed;
  }

  bool match(const Rule& rule) const {
    return (!rule.peers || match(*rule.peers)) && (!rule.ports || match(*rule.ports));
  }

  bool match(const Peers& peers) const {
    const std::vector<IpAddr> addresses =
        peers.blocks.empty() ? std::vector<IpAddr>() : addresses_of_peer();
    auto selected = [&](const PodSelection& selection) {
      return peer_ != nullptr && selection.matches(peer_->pod, peer_labels_);
    };
    auto within = [&](const IpBlock& block) {
      return std::any_of(addresses.begin(), addresses.end(),
                         [&](const IpAddr& address) { return block.contains(address); });
    };
    auto node = [&](const Selector& selector) {
      return on_node(selector);
    };
    return std::any_of(peers.pods.begin(), peers.pods.end(), selected) ||
           std::any_of(peers.blocks.begin(), peers.blocks.end(), within) ||
           std::any_of(peers.nodes.begin(), peers.nodes.end(), node);
  }

  // Processes of another node arrive from its bridge's address, but users write the node's.
  // Looked up once a rule, since a rule may have 80,000 blocks.
  std::vector<IpAddr> addresses_of_peer() const {
    std::vector<IpAddr> out{peer_address_};
    if (direction_ == Direction::egress) return out;
    for (const auto& entry : cluster_.nodes()) {
      const Node& node = entry.second;
      const Family family = peer_address_.family();
      if (node.bridge_in(family) != peer_address_) continue;
      for (const IpAddr& address : node.addresses)
        if (address.family() == family) out.push_back(address);
    }
    return out;
  }

  bool on_node(const Selector& selector) const {
    return std::any_of(cluster_.nodes().begin(), cluster_.nodes().end(), [&](const auto& entry) {
      const Node& node = entry.second;
      return selector.matches(node.labels) &&
             std::find(node.addresses.begin(), node.addresses.end(), peer_address_) !=
                 node.addresses.end();
    });
  }

  bool match(const std::vector<PortMatch>& ports) const {
    return std::any_of(ports.begin(), ports.end(), [&](const PortMatch& port) {
      if (!port.name.empty()) return named(port);
      return static_cast<std::uint8_t>(port.protocol) == connection_.protocol &&
             port.first <= connection_.port && connection_.port <= port.last;
    });
  }

  // A port's name is looked up at the destination, whichever end is the subject.
  bool named(const PortMatch& port) const {
    const KnownPod* destination = direction_ == Direction::ingress ? subject_ : peer_;
    if (destination == nullptr) return false;
    const std::vector<NamedPort>& ports = destination->pod.ports;
    return std::any_of(ports.begin(), ports.end(), [&](const NamedPort& candidate) {
      return candidate.name == port.name && candidate.number == connection_.port &&
             static_cast<std::uint8_t>(candidate.protocol) == connection_.protocol &&
             (port.protocol == Protocol::any || port.protocol == candidate.protocol);
    });
  }

  const Cluster& cluster_;
  const EvaluatorOptions& options_;
  const Connection& connection_;
  const Direction direction_;
  const IpAddr peer_address_;
  const KnownPod* subject_;
  const KnownPod* peer_;
  Labels subject_labels_, peer_labels_;  // of their namespaces
};

}  // namespace

Ruling rule_on(const Cluster& cluster, const EvaluatorOptions& options,
               const Connection& connection, Direction direction) {
  return Evaluator(cluster, options, connection, direction).rule();
}

Verdict evaluate(const Cluster& cluster, const EvaluatorOptions& options,
                 const Connection& connection) {
  return {.egress = rule_on(cluster, options, connection, Direction::egress),
          .ingress = rule_on(cluster, options, connection, Direction::ingress)};
}

}  // namespace weft::npc
