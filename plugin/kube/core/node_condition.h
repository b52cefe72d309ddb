// SPDX-License-Identifier: Apache-2.0
// The node's condition NetworkUnavailable, which decides whether Kubernetes schedules pods there.
// It has Weave's words if the network works, and ours if not. The same patch sets the address of
// the node's bridge, by which network policies of other nodes recognise the node's own processes,
// and the identity of its weaver, by which other nodes know that it belongs to the cluster.
#pragma once

#include <chrono>
#include <string>

#include "plugin/kube/core/http.h"
#include "plugin/kube/core/objects.h"

namespace weft::kube {

struct NetworkState {
  bool up = false;
  std::string message;  // when down: why, and what to do
  // For kBridgeAnnotation and kIdentityAnnotation; empty: leave the annotation as it is.
  std::string bridge, identity;
  std::string bridge6{};  // for kBridge6Annotation, likewise
  friend bool operator==(const NetworkState&, const NetworkState&) = default;
};

// PATCH of the node's status. `transition` is the time of the last change.
HttpCall patch_network_condition(const std::string& node, const NetworkState& state,
                                 std::chrono::system_clock::time_point now,
                                 std::chrono::system_clock::time_point transition);
// Whether a weave-kube, or Weave, has served this node's pods at any time.
bool was_ever_up(const Node& node);
// Whether the node's condition already matches; somebody else may have changed it.
bool condition_says(const Node& node, const NetworkState& state);

}  // namespace weft::kube
