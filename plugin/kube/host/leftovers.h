// SPDX-License-Identifier: Apache-2.0
// The files that stay on a node when the DaemonSet is gone, besides those that `weave reset`
// removes.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace weft::kube {

struct HostPaths {
  std::string cni_conf_dir;
  std::string cni_bin_dir;
  std::string db_prefix;  // of the state; the agent's is `<prefix>weft-kube.json`
};

// Removes the CNI configuration, the plugin of every version under all of its names, and the state
// of the agent and of weave-npc. A database of Weave's stays, with the note by which weaver
// recognises it. Absent files are no error. Returns the removed paths.
Result<std::vector<std::string>> remove_leftovers(const HostPaths& paths);

// The directories for the state of the node's earlier clusters, the newest first.
std::vector<std::string> earlier_clusters(const std::string& db_prefix);

}  // namespace weft::kube
