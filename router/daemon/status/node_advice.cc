// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/node_advice.h"

#include <array>
#include <string>

namespace weft::daemon {
namespace {

// The text from `standalone` to its end is replaced. The first match counts.
struct NodeAdvice {
  std::string_view standalone, on_node;
  bool resets = false;  // kResetNode follows
};

constexpr std::array kNodeAdvice{
    NodeAdvice{"if one is a copy of the other", "on the one that is a copy, ", true},
    NodeAdvice{"if this host is a copy", "if this node is a copy, ", true},
    NodeAdvice{"on every host of one side run", "for each node of the wrong side, ", true},
    NodeAdvice{"run 'weave reset' on the hosts", "for each node of the wrong side, ", true},
    NodeAdvice{"start both with the same --ipalloc-range",
               "if one node has the state of an earlier cluster, ", true},
    NodeAdvice{"run weave hide and",
               "this is the pods' gateway, so no new pod can start; delete all pods of this node "
               "that do not use the host network, and it takes another"},
    NodeAdvice{"start the other peers, or correct",
               "check that the other nodes' weave-net pods run, and that this node reaches them"},
    NodeAdvice{"put the current one into the password file",
               "check that the Secret has the current one"},
    NodeAdvice{"put the newest into the password file",
               "check that both hosts have the Secret's password"},
    NodeAdvice{"restart weaver", "delete this node's weave-net pod"},
};

// A pod keeps its address when its containers restart.
void advise_deleting_pod(std::string& text) {
  if (!text.ends_with("to get a new address")) return;
  text.replace(text.rfind("; "), text.npos,
               "; delete the pod with that address; kubectl get pods -A -o wide shows it");
}

}  // namespace

void adapt_to_node(Conditions& conditions) {
  for (Condition& condition : conditions) {
    std::string& text = condition.text;
    if (condition.code == "address-not-owned") advise_deleting_pod(text);
    for (const auto& [standalone, on_node, resets] : kNodeAdvice) {
      const std::size_t at = text.find(standalone);
      if (at == text.npos) continue;
      text.replace(at, text.npos, on_node).append(resets ? kResetNode : "");
      break;
    }
  }
}

}  // namespace weft::daemon
