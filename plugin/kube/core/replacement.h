// SPDX-License-Identifier: Apache-2.0
// Tells a rollout from an uninstall or a shutdown, which all reach a pod as the same SIGTERM. Pure.
#pragma once

#include <optional>
#include <string>

#include "plugin/kube/core/http.h"
#include "plugin/kube/core/objects.h"

namespace weft::kube {

struct PodPlace {
  std::string name_space;
  std::string pod;
  std::string node;
};

// Lists the pods of both DaemonSets on the node.
HttpCall list_sibling_pods(const PodPlace& own);

// Whether Kubernetes has deleted our pod, and still wants a standby on its node. nullopt: the
// response does not say.
std::optional<bool> is_being_replaced(const PodPlace& own, const HttpResponse& siblings);

// Whether the node's kubelet has begun a graceful node shutdown.
bool is_shutting_down(const Node& node);

}  // namespace weft::kube
