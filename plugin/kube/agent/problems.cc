// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/problems.h"

#include <utility>

namespace weft::kube {
namespace {

const char* label(Problem::Source source) {
  using enum Problem::Source;
  switch (source) {
    case api_server:
      return "API server: ";
    case nodes:
      return "nodes: ";
    case node_status:
      return "this node's status: ";
    case network_policies:
      return "NetworkPolicies: ";
    case seed:
      return "seed: ";
    case plugin:
    case portmap:
      return "plugin: ";
    case cni_config:
    case shadowed_config:
      return "CNI configuration: ";
    case kernel_options:
    case bridge_filter:
    case ip_forward:
      return "kernel: ";
    case services:
      return "Services: ";
    case standby:
      return "";
    case reclaim:
      return "reclaim: ";
    case policy_agent:
    case unenforced_policies:
      return "NetworkPolicy: ";
  }
  return "";
}

}  // namespace

std::string sentence(const Problem& problem) {
  return label(problem.source) + problem.text;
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
