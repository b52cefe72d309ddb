// SPDX-License-Identifier: Apache-2.0
// Problems on this node, for status pages, weaver's status and the readiness probe.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/condition.h"

namespace weft::kube {

struct Problem {
  // In display order.
  enum class Source : std::uint8_t {
    api_server,
    nodes,
    node_status,
    network_policies,
    seed,
    password,
    plugin,
    portmap,
    cni_config,
    kernel_options,
    bridge_filter,
    ip_forward,
    services,
    exported_services,
    standby,
    shadowed_config,
    reclaim,
    policy_agent,
    unenforced_policies,
  };
  Source source;
  std::string text;
};
// "kernel: net.ipv4.ip_forward is 0, …"
Condition condition_of(const Problem& problem);

// The latest results of the host's checks; empty: all is well.
class Findings {
 public:
  // Returns true if there is a new problem, or another text for one.
  bool update(Problem::Source source, std::string text);
  const std::string& of(Problem::Source source) const;

 private:
  std::map<Problem::Source, std::string> texts_;
};

}  // namespace weft::kube
