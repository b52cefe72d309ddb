// SPDX-License-Identifier: Apache-2.0
// Compiles access rules for one host. An address of the mesh becomes a Pod with its names and host
// as labels, so sources and targets are the same sets as a NetworkPolicy's peers.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "plugin/npc/core/kernel_view.h"
#include "router/rules/directory.h"
#include "router/rules/rule_set.h"

namespace weft::npc {

// The input of NodePolicy in a mesh without Kubernetes.
struct MeshRules {
  rules::RuleSet set;
  std::string stamp;  // see rules::stamp_of
  rules::Directory directory;
  bool settling = false;  // see rules::MeshView
};

std::string mesh_pod_key(const IpAddr& address);
Pod mesh_pod(const rules::End& end);

// `ports`: all of the bridge. One without addresses that is no router can reach only its host.
Wanted compile_mesh(const Cluster& cluster, const MeshRules& mesh, Mode mode,
                    const std::vector<PodPort>& ports);

}  // namespace weft::npc
