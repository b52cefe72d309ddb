// SPDX-License-Identifier: Apache-2.0
// Says whether a connection may start, and what decided it, straight from the objects as the API
// reference words it: no sets, no classes, and only the API's own order of evaluation. It is the
// reference for tests of the kernel's rules, and it answers users' queries.
#pragma once

#include "plugin/npc/core/cluster.h"
#include "plugin/npc/core/events.h"

namespace weft::npc {

struct EvaluatorOptions {
  bool own_node_open = true;  // to a pod that is closed for egress
  bool multicast = true;
};

// The decision for one end of a connection.
struct Ruling {
  enum class Why : std::uint8_t {
    no_pod,        // this end is no pod, and policies concern pods
    itself,        // NetworkPolicies never part a pod from itself
    own_node,      // a pod and its own node
    multicast,     // always passes
    not_isolated,  // no policy concerns the pod in this direction
    accepted,      // by `rule` of `policies[0]`
    denied,        // by `rule` of `policies[0]`, a ClusterNetworkPolicy
    isolated       // by all `policies`, and none of them allows it
  };
  bool allowed = true;
  Why why = Why::not_isolated;
  std::vector<std::string> policies;  // Policy::title
  std::size_t rule = 0;               // from 1
  std::string rule_name;
};

Ruling rule_on(const Cluster& cluster, const EvaluatorOptions& options,
               const Connection& connection, Direction direction);

// Both ends have to allow it.
struct Verdict {
  Ruling egress, ingress;
  bool allowed() const { return egress.allowed && ingress.allowed; }
};
Verdict evaluate(const Cluster& cluster, const EvaluatorOptions& options,
                 const Connection& connection);

}  // namespace weft::npc
