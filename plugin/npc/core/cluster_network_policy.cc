// SPDX-License-Identifier: Apache-2.0
// Parser of ClusterNetworkPolicy, policy.networking.k8s.io/v1alpha2 and v1beta1. Exactly one field
// of a peer or protocol is set. If we know none that is, the server's CRD has another version, and
// the rule fails closed, as the API demands.

#include "plugin/kube/core/objects.h"
#include "plugin/npc/core/internal/policy_fields.h"

namespace weft::npc {

namespace {

class ClusterPolicyReader {
 public:
  explicit ClusterPolicyReader(Policy& policy) : policy_(policy) {}

  void read(const Json& spec) {
    read_tier(spec);
    read_subject(kube::member(spec, "subject"));
    const std::string unknown =
        unknown_field(spec, {"tier", "priority", "subject", "ingress", "egress"});
    if (!unknown.empty()) {
      note("spec", unknown);
      policy_.ingress = policy_.egress = std::vector{deny_all("")};
      return;
    }
    policy_.ingress = rules(kube::member(spec, "ingress"), Direction::ingress);
    policy_.egress = rules(kube::member(spec, "egress"), Direction::egress);
  }

 private:
  static Rule deny_all(std::string name) {
    return {.action = Action::deny, .name = std::move(name)};
  }

  void note(const std::string& where, const std::string& what) {
    policy_.unsupported.push_back(where + ": " + what + " is not supported");
  }

  // An unknown tier is taken for the first (Admin): its rules are meant to be beyond users' reach.
  void read_tier(const Json& spec) {
    const std::string tier = kube::text_of(spec, "tier");
    policy_.tier = tier == "Baseline" ? Tier::baseline : Tier::admin;
    if (tier != "Baseline" && tier != "Admin") note("spec.tier", "\"" + tier + "\"");
    policy_.priority = kube::number_of(spec, "priority").value_or(0);
  }

  // A subject that is not understood selects nobody: closing the whole cluster would help no one.
  void read_subject(const Json* subject) {
    if (subject != nullptr && unknown_field(*subject, {"namespaces", "pods"}).empty()) {
      policy_.subject = selection(*subject);
    }
    if (!policy_.subject) note("spec.subject", "part of its content");
  }

  // {"namespaces": selector} or {"pods": {"namespaceSelector": …, "podSelector": …}}
  static std::optional<PodSelection> selection(const Json& from) {
    const Json* namespaces = kube::member(from, "namespaces");
    const Json* pods = kube::member(from, "pods");
    if ((namespaces == nullptr) == (pods == nullptr)) return std::nullopt;
    PodSelection out;
    if (pods != nullptr) {
      if (!unknown_field(*pods, {"namespaceSelector", "podSelector"}).empty()) return std::nullopt;
      if (const Json* labels = kube::member(*pods, "podSelector")) {
        auto selector = Selector::parse(*labels);
        if (!selector) return std::nullopt;
        out.pods = std::move(*selector);
      }
      namespaces = kube::member(*pods, "namespaceSelector");
      if (namespaces == nullptr) return out;
    }
    auto selector = Selector::parse(*namespaces);
    if (!selector) return std::nullopt;
    out.namespaces = std::move(*selector);
    return out;
  }

  // A policy without rules for a direction does not apply to it.
  std::optional<std::vector<Rule>> rules(const Json* list, Direction direction) {
    const std::string field = direction == Direction::ingress ? "ingress" : "egress";
    if (list == nullptr || (list->is_array() && list->empty())) return std::nullopt;
    if (const auto problem = list_problem(*list, kRulesMax, "rules"); !problem.empty()) {
      note("spec." + field, problem);
      return std::vector{deny_all("")};
    }
    std::vector<Rule> out;
    for (const Json& entry : *list) {
      const std::string where = "spec." + field + "[" + std::to_string(out.size()) + "]";
      out.push_back(rule(entry, direction, where));
    }
    return out;
  }

  // A rule that fails closed keeps its place, since messages number the rules.
  Rule rule(const Json& entry, Direction direction, const std::string& where) {
    const char* peers_field = direction == Direction::ingress ? "from" : "to";
    Rule out{.name = kube::text_of(entry, "name").substr(0, 100), .peers = Peers{}};
    const std::string action = kube::text_of(entry, "action");
    std::string unknown = unknown_field(entry, {"name", "action", "protocols", peers_field});
    if (action == "Deny") out.action = Action::deny;
    if (action == "Pass") out.action = Action::pass;
    if (action != "Accept" && action != "Deny" && action != "Pass") {
      unknown = "the action \"" + action + "\"";
      out.action = Action::deny;
    }
    if (unknown.empty())
      unknown = read_peers(kube::member(entry, peers_field), direction, *out.peers);
    if (unknown.empty()) unknown = read_protocols(kube::member(entry, "protocols"), out.ports);
    if (unknown.empty()) return out;
    note(where, unknown);
    if (out.action != Action::accept) return deny_all(out.name);
    return {.name = out.name, .peers = Peers{}};
  }

  // Returns what is not understood, or "".
  static std::string read_peers(const Json* list, Direction direction, Peers& out) {
    if (list == nullptr || (list->is_array() && list->empty())) return "a rule without peers";
    if (auto problem = list_problem(*list, kPeersMax, "peers"); !problem.empty()) return problem;
    for (const Json& entry : *list) {
      const bool known =
          add_selection(entry, out) || (direction == Direction::egress && add_outside(entry, out));
      if (!known) return "a peer " + kube::print(entry).substr(0, 200);
    }
    return "";
  }

  static bool add_selection(const Json& entry, Peers& out) {
    if (!unknown_field(entry, {"namespaces", "pods"}).empty()) return false;
    auto pods = selection(entry);
    if (pods) out.pods.push_back(std::move(*pods));
    return pods.has_value();
  }

  // Reads `nodes` or `networks`. Domain names are not supported: nobody here reads DNS answers.
  static bool add_outside(const Json& entry, Peers& out) {
    if (!unknown_field(entry, {"nodes", "networks"}).empty()) return false;
    const Json* nodes = kube::member(entry, "nodes");
    const Json* networks = kube::member(entry, "networks");
    if ((nodes == nullptr) == (networks == nullptr)) return false;
    if (nodes != nullptr) {
      auto selector = Selector::parse(*nodes);
      if (selector) out.nodes.push_back(std::move(*selector));
      return selector.has_value();
    }
    if (!networks->is_array() || networks->empty() || networks->size() > kPeersMax) return false;
    for (const Json& network : *networks) {
      IpBlock block;
      const BlockKind kind = parse_block(&network, block.cidr);
      if (kind == BlockKind::invalid) return false;
      if (kind == BlockKind::addresses) out.blocks.push_back(std::move(block));
    }
    return true;
  }

  static std::string read_protocols(const Json* list, std::optional<std::vector<PortMatch>>& out) {
    if (list == nullptr) return "";
    if (list->is_array() && list->empty()) return "an empty list of protocols";
    if (auto problem = list_problem(*list, kPortsMax, "protocols"); !problem.empty())
      return problem;
    out.emplace();
    for (const Json& entry : *list) {
      auto port = protocol(entry);
      if (!port) return "a protocol " + kube::print(entry).substr(0, 200);
      out->push_back(std::move(*port));
    }
    out = merged(std::move(*out));
    return "";
  }

  static std::optional<PortMatch> protocol(const Json& entry) {
    if (!entry.is_object() || entry.size() != 1) return std::nullopt;
    const std::string& field = entry.begin().key();
    const Json& value = entry.begin().value();
    if (field == "destinationNamedPort") {
      if (!value.is_string() || value.get<std::string>().empty()) return std::nullopt;
      return PortMatch{.protocol = Protocol::any, .name = value.get<std::string>()};
    }
    for (Protocol known : {Protocol::tcp, Protocol::udp, Protocol::sctp}) {
      if (field != to_string(known)) continue;
      if (!unknown_field(value, {"destinationPort"}).empty()) return std::nullopt;
      const Json* port = kube::member(value, "destinationPort");
      return port == nullptr ? PortMatch{.protocol = known} : numbered(known, *port);
    }
    return std::nullopt;
  }

  // {"number": 80} or {"range": {"start": 8000, "end": 8100}}
  static std::optional<PortMatch> numbered(Protocol protocol, const Json& port) {
    if (!unknown_field(port, {"number", "range"}).empty()) return std::nullopt;
    const Json* number = kube::member(port, "number");
    const Json* range = kube::member(port, "range");
    if ((number == nullptr) == (range == nullptr)) return std::nullopt;
    if (range != nullptr && !unknown_field(*range, {"start", "end"}).empty()) return std::nullopt;
    const auto first = port_number(range == nullptr ? number : kube::member(*range, "start"));
    const auto last = port_number(range == nullptr ? number : kube::member(*range, "end"));
    if (!first || !last || *last < *first) return std::nullopt;
    return PortMatch{.protocol = protocol, .first = *first, .last = *last};
  }

  Policy& policy_;
};

}  // namespace

Result<Policy> parse_cluster_network_policy(const Json& object) {
  auto meta = kube::parse_meta(object);
  if (!meta) return meta.error();
  Policy policy{.name = meta->name, .uid = meta->uid};
  const Json* spec = kube::member(object, "spec");
  ClusterPolicyReader(policy).read(spec != nullptr ? *spec : Json::object());
  return policy;
}

}  // namespace weft::npc
