// SPDX-License-Identifier: Apache-2.0
// Three namespaces x, y and z with pods a, b and c each, on three nodes, as the end-to-end tests of
// Kubernetes have them; and short words for policies.
#pragma once

#include <string>

#include "tests/unit/plugin/npc/core/world.h"

namespace weft::npc::test {

struct Letter {
  std::string name_space, pod;
  std::string key() const { return name_space + "/" + pod; }
  bool is(const char* key_text) const { return key() == key_text; }
  bool in(const char* name) const { return name_space == name; }
};

class Letters {
 public:
  explicit Letters(NodePolicyOptions options = {});

  void policy(const std::string& name_space, const std::string& name, const std::string& spec) {
    world.policy(name_space, name, spec);
  }
  void cluster_policy(const std::string& name, const std::string& spec) {
    world.cluster_policy(name, spec);
  }
  // A pod or a namespace with other labels.
  void label(const std::string& name_space, const std::string& pod, const std::string& labels);
  void label(const std::string& name_space, const std::string& labels);

  // Of every connection between two pods, whether it may start.
  using Expected = std::function<bool(const Letter& from, const Letter& to)>;
  void expect(std::uint16_t port, const Expected& expected, Protocol protocol = Protocol::tcp);

  // Every connection to ports 80 and 81, by every protocol: the kernels do what the evaluator says.
  void probe();

  World world;
};

inline const std::string kAll = "{}";
std::string pod_is(const std::string& pod);        // a selector
std::string ns_is(const std::string& name_space);  // a selector of namespaces
std::string ns_not(const std::string& name_space);
// `rules`: a JSON list.
std::string ingress(const std::string& selector, const std::string& rules);
std::string egress(const std::string& selector, const std::string& rules);
// A rule with these peers and ports; empty texts leave the field out.
std::string from(const std::string& peers, const std::string& ports = "");
std::string to(const std::string& peers, const std::string& ports = "");
std::string port(const std::string& number_or_name, const std::string& protocol = "TCP");
std::string pods(const std::string& selector);        // a peer
std::string namespaces(const std::string& selector);  // a peer
std::string both(const std::string& namespaces, const std::string& pods);

}  // namespace weft::npc::test
