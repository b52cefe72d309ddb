// SPDX-License-Identifier: Apache-2.0
// Compiles access rules for one host into nftables chains.
#pragma once

#include <string>
#include <vector>

#include "plugin/npc/core/kernel_view.h"
#include "router/rules/directory.h"
#include "router/rules/rule_index.h"
#include "router/rules/rule_set.h"

namespace weft::npc {

// The input of NodePolicy in a mesh without Kubernetes.
struct MeshRules {
  rules::RuleSet set;
  std::string stamp;  // see rules::stamp_of
  rules::Directory directory;
  bool settling = false;  // see rules::MeshView
};

// `ports`: all of the bridge. One without addresses that is no router can reach only its host.
Wanted compile_mesh(const Cluster& cluster, const MeshRules& mesh, const rules::RuleIndex& index,
                    Mode mode, const std::vector<PodPort>& ports);

}  // namespace weft::npc
