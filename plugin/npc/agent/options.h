// SPDX-License-Identifier: Apache-2.0
// Flags and environment of weave-npc: Weave's, and ours.
#pragma once

#include <string>
#include <vector>

#include "base/early_exit.h"
#include "base/log.h"
#include "base/result.h"
#include "plugin/kube/client/cluster.h"
#include "plugin/npc/core/node_policy.h"
#include "router/io/http_address.h"

namespace weft::npc {

struct Options {
  NodePolicyOptions policy;
  bool expected = true;         // EXPECT_NPC=0: take the tables away and do nothing
  bool cut_connections = true;  // cut those that a change forbids
  std::string directory;        // for socket, lock and state
  std::string pod_name;         // ours; empty: not known
  io::HttpAddress metrics;
  LogLevel log_level = LogLevel::info;
  kube::Cluster cluster;
  std::vector<std::string> warnings;
};

Result<Options, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                         const kube::Environ& environ);

}  // namespace weft::npc
