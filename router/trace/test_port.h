// SPDX-License-Identifier: Apache-2.0
// The bridge port from which the self-test sends its frames. It disappears with this object.
#pragma once

#include <string>
#include <vector>

#include "base/os/unique_fd.h"
#include "router/host/linux/link.h"
#include "router/trace/core/self_test.h"

namespace weft::trace {

// Whether the bridge is known to have no container, so that there is nothing to test.
bool has_no_containers(const std::string& bridge);

class TestPort {
 public:
  // Creates the port and plugs it in, as far as that is not done yet.
  Result<> plug_in(const std::string& bridge);

  // Blocks for up to a second. Returns the first failure, explained if `traces`.
  SelfTestResult run_round(const SelfTestSetup& setup, std::uint64_t seed, bool traces);

 private:
  Result<linux_net::Link> ensure_port(linux_net::Netlink& nl, const linux_net::Link& bridge);
  Result<> prepare(linux_net::Netlink& nl, const linux_net::Link& bridge,
                   const std::vector<linux_net::Link>& ports);
  SelfTestResult run_check(const SelfCheck& check);
  SelfTestResult explain(const SelfCheck& check, const std::string& bridge);

  UniqueFd tap_;
};

}  // namespace weft::trace
