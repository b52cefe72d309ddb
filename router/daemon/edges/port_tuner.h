// SPDX-License-Identifier: Apache-2.0
// Maintains the GSO limits of the bridge's veth pairs, whoever has made them. They affect only
// speed, and are right for every version of weaver, so they stay when it stops.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "router/host/linux/link.h"

namespace weft::daemon {

class PortTuner {
 public:
  struct Config {
    std::string bridge;
    bool big_tcp = false;      // raise the limit of the host's ends
    bool fit_batches = false;  // give the containers' ends linux_net::batch_gso_limit()
  };
  explicit PortTuner(Config config) : config_(std::move(config)) {}

  // Blocks while it searches network namespaces. A port that cannot be changed is skipped.
  void run();

 private:
  void fit_new_containers(linux_net::Netlink& nl, const std::vector<linux_net::Link>& ports);

  Config config_;
  // A container's end is set once: it may choose another limit, or be in a namespace that we
  // cannot see.
  std::set<linux_net::IfIndex> seen_;
};

}  // namespace weft::daemon
