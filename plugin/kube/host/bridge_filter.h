// SPDX-License-Identifier: Apache-2.0
// bridge-nf-call-iptables: whether frames between two ports of the bridge pass iptables, and so
// kube-proxy's rules. Without it a pod that calls a Service whose backend is on its own node gets
// answers from an address it never called.
#pragma once

#include <functional>
#include <string>

#include "base/ip_addr.h"

namespace weft::kube {

struct BridgeFilterKernel {
  std::function<std::string()>
      value;                        // the setting's; empty: the module br_netfilter is not loaded
  std::function<void()> load;       // loads the module, if that is possible
  std::function<void()> switch_on;  // turns the setting on, if that is allowed
  Family family = Family::ipv4;
};
// Works in the calling thread's network namespace.
BridgeFilterKernel this_kernel(Family family);

// Switches it on. Returns what is wrong, and how to fix it; empty: nothing.
std::string ensure_bridge_filter(const BridgeFilterKernel& kernel);

}  // namespace weft::kube
