// SPDX-License-Identifier: Apache-2.0
// Parser of NetworkPolicy, networking.k8s.io/v1. It reads JSON and so sees unknown fields. A field
// that only a newer server knows may narrow a rule, so a rule that has one allows nothing.

#include "plugin/kube/core/objects.h"
#include "plugin/npc/core/internal/policy_fields.h"

namespace weft::npc {

namespace {

// Reads one policy. It notes every part that it does not understand, and returns nothing for it.
class NetworkPolicyReader {
 public:
  explicit NetworkPolicyReader(Policy& policy) : policy_(policy) {}

  void read(const Json& spec) {
    const bool has_subject = read_subject(spec);
    const std::string unknown =
        unknown_field(spec, {"podSelector", "policyTypes", "ingress", "egress"});
    if (!unknown.empty()) note("spec", unknown);
    const auto [ingress, egress] = directions(spec);
    const Json none = Json::object();
    const Json& allowing = has_subject && unknown.empty() ? spec : none;
    if (ingress) policy_.ingress = rules(allowing, "ingress", "from");
    if (egress) policy_.egress = rules(allowing, "egress", "to");
  }

 private:
  void note(const std::string& where, const std::string& what) {
    policy_.unsupported.push_back(where + ": " + what + " is not supported");
  }

  // No selector, null and {} select all pods of the namespace. So does one that is not understood:
  // the policy's pods must be closed, and nobody knows which these are. Then this returns false:
  // its rules must not open pods that they were not meant for.
  bool read_subject(const Json& spec) {
    policy_.subject = PodSelection{.name_space = policy_.name_space};
    const Json* pods = kube::member(spec, "podSelector");
    auto selector = pods == nullptr ? Selector() : Selector::parse(*pods);
    if (selector) {
      policy_.subject->pods = std::move(*selector);
    } else {
      note("spec.podSelector", "part of its content");
    }
    return selector.has_value();
  }

  // Ingress always, and egress if there are rules for it, unless `policyTypes` says otherwise.
  std::pair<bool, bool> directions(const Json& spec) {
    const Json* types = kube::member(spec, "policyTypes");
    if (types == nullptr || !types->is_array() || types->empty()) {
      const Json* egress = kube::member(spec, "egress");
      return {true, egress != nullptr && !(egress->is_array() && egress->empty())};
    }
    bool ingress = false, egress = false;
    for (const Json& type : *types) {
      if (type == "Ingress") {
        ingress = true;
      } else if (type == "Egress") {
        egress = true;
      } else {
        note("spec.policyTypes", kube::print(type));
      }
    }
    return {ingress, egress};
  }

  std::vector<Rule> rules(const Json& spec, const char* field, const char* peers_field) {
    std::vector<Rule> out;
    const Json* list = kube::member(spec, field);
    if (list == nullptr) return out;
    if (const auto problem = list_problem(*list, kRulesMax, "rules"); !problem.empty()) {
      note(std::string("spec.") + field, problem);
      return out;
    }
    for (const Json& entry : *list) {
      const std::string where =
          std::string("spec.") + field + "[" + std::to_string(&entry - &list->front()) + "]";
      const std::string unknown = unknown_field(entry, {"ports", peers_field});
      if (unknown.empty()) {
        out.push_back({.peers = peers(kube::member(entry, peers_field), where),
                       .ports = ports(kube::member(entry, "ports"), where)});
      } else {
        note(where, unknown);  // and the rule allows nothing
      }
    }
    return out;
  }

  // An absent list and an empty one mean everybody.
  std::optional<Peers> peers(const Json* list, const std::string& where) {
    if (list == nullptr || (list->is_array() && list->empty())) return std::nullopt;
    Peers out;
    if (const auto problem = list_problem(*list, kPeersMax, "peers"); !problem.empty()) {
      note(where, problem);
      return out;
    }
    for (const Json& entry : *list) {
      too_long_.clear();
      if (add_peer(entry, out)) continue;
      note(where, too_long_.empty() ? "a peer " + kube::print(entry).substr(0, 200) : too_long_);
    }
    return out;
  }

  // Returns false if something in it is unknown; then it matches nothing.
  bool add_peer(const Json& entry, Peers& out) {
    if (!unknown_field(entry, {"podSelector", "namespaceSelector", "ipBlock"}).empty())
      return false;
    const Json* pods = kube::member(entry, "podSelector");
    const Json* namespaces = kube::member(entry, "namespaceSelector");
    const Json* block = kube::member(entry, "ipBlock");
    if (block != nullptr) return pods == nullptr && namespaces == nullptr && add_block(*block, out);
    if (pods == nullptr && namespaces == nullptr) return false;
    PodSelection selection;
    if (namespaces == nullptr) selection.name_space = policy_.name_space;
    for (auto [json, selector] :
         {std::pair(pods, &selection.pods), std::pair(namespaces, &selection.namespaces)}) {
      if (json == nullptr) continue;
      auto parsed = Selector::parse(*json);
      if (!parsed) return false;
      *selector = std::move(*parsed);
    }
    out.pods.push_back(std::move(selection));
    return true;
  }

  bool add_block(const Json& json, Peers& out) {
    if (!unknown_field(json, {"cidr", "except"}).empty()) return false;
    IpBlock block;
    const BlockKind kind = parse_block(kube::member(json, "cidr"), block.cidr);
    if (const Json* except = kube::member(json, "except")) {
      too_long_ = list_problem(*except, kPeersMax, "exceptions of an ipBlock");
      if (!too_long_.empty()) return false;
      for (const Json& entry : *except) {
        IpNet cidr;
        const BlockKind of = parse_block(&entry, cidr);
        if (of == BlockKind::invalid) return false;
        if (of == BlockKind::addresses && cidr.family() == block.cidr.family()) {
          block.except.push_back(cidr);
        }
      }
    }
    if (kind == BlockKind::addresses) out.blocks.push_back(std::move(block));
    return kind != BlockKind::invalid;
  }

  // An absent list and an empty one mean every protocol.
  std::optional<std::vector<PortMatch>> ports(const Json* list, const std::string& where) {
    if (list == nullptr || (list->is_array() && list->empty())) return std::nullopt;
    std::vector<PortMatch> out;
    if (const auto problem = list_problem(*list, kPortsMax, "ports"); !problem.empty()) {
      note(where, problem);
      return out;
    }
    for (const Json& entry : *list) {
      if (auto port = port_match(entry)) {
        out.push_back(std::move(*port));
      } else {
        note(where, "a port " + kube::print(entry).substr(0, 200));
      }
    }
    return merged(std::move(out));
  }

  static std::optional<PortMatch> port_match(const Json& entry) {
    if (!unknown_field(entry, {"protocol", "port", "endPort"}).empty()) return std::nullopt;
    PortMatch out;
    if (const Json* protocol = kube::member(entry, "protocol")) {
      auto known = parse_protocol(protocol->is_string() ? protocol->get<std::string>() : "");
      if (!known) return std::nullopt;
      out.protocol = *known;
    }
    const Json* port = kube::member(entry, "port");
    const Json* end = kube::member(entry, "endPort");
    if (port == nullptr) return end == nullptr ? std::optional(out) : std::nullopt;
    if (port->is_string()) {
      out.name = port->get<std::string>();
      return end == nullptr && !out.name.empty() ? std::optional(out) : std::nullopt;
    }
    const auto first = port_number(port);
    const auto last = end == nullptr ? first : port_number(end);
    if (!first || !last || *last < *first) return std::nullopt;
    out.first = *first;
    out.last = *last;
    return out;
  }

  Policy& policy_;
  std::string too_long_;  // what of the peer being read
};

}  // namespace

Result<Policy> parse_network_policy(const Json& object) {
  auto meta = kube::parse_meta(object);
  if (!meta) return meta.error();
  if (meta->name_space.empty()) return Error{Errc::bad_value, 0, "the policy has no namespace"};
  Policy policy{.name_space = meta->name_space, .name = meta->name, .uid = meta->uid};
  const Json* spec = kube::member(object, "spec");
  NetworkPolicyReader(policy).read(spec != nullptr ? *spec : Json::object());
  return policy;
}

}  // namespace weft::npc
