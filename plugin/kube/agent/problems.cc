// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/problems.h"

#include <utility>

namespace weft::kube {
namespace {

// The code, and what the text begins with.
std::pair<ConditionCode, const char*> kind_of(Problem::Source source) {
  using enum Problem::Source;
  switch (source) {
    case api_server:
      return {"kube-api-server"_code, "API server: "};
    case nodes:
      return {"kube-api-server"_code, "nodes: "};
    case node_status:
      return {"kube-api-server"_code, "this node's status: "};
    case network_policies:
      return {"kube-api-server"_code, "NetworkPolicies: "};
    case seed:
      return {"kube-seed"_code, "seed: "};
    case password:
      return {"kube-secret"_code, ""};
    case plugin:
    case portmap:
      return {"kube-cni"_code, "plugin: "};
    case cni_config:
    case shadowed_config:
      return {"kube-cni"_code, "CNI configuration: "};
    case kernel_options:
    case bridge_filter:
    case ip_forward:
      return {"kube-kernel"_code, "kernel: "};
    case services:
      return {"kube-services"_code, "Services: "};
    case exported_services:
      return {"kube-export"_code, "exported Services: "};
    case standby:
      return {"kube-standby"_code, ""};
    case reclaim:
      return {"kube-reclaim"_code, "reclaim: "};
    case policy_agent:
    case unenforced_policies:
      return {"kube-policies"_code, "NetworkPolicy: "};
  }
  return {};
}

}  // namespace

Condition condition_of(const Problem& problem) {
  const auto [code, label] = kind_of(problem.source);
  return Condition::problem(code, label + problem.text);
}

bool Findings::update(Problem::Source source, std::string text) {
  const std::string before = std::exchange(texts_[source], std::move(text));
  return !texts_[source].empty() && texts_[source] != before;
}

const std::string& Findings::of(Problem::Source source) const {
  static const std::string kNothing;
  const auto found = texts_.find(source);
  return found == texts_.end() ? kNothing : found->second;
}

}  // namespace weft::kube
