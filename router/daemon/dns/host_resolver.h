// SPDX-License-Identifier: Apache-2.0
// Has this host's own resolver, systemd-resolved, ask weaver for the names of containers, by
// resolvectl. The settings belong to the bridge's interface and go with it. These block: run them
// on a helper thread.
#pragma once

#include <string>

#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::daemon {

struct HostResolver {
  std::string bridge;
  IpAddr server;
  std::string domain;        // "weave.local."
  bool short_names = false;  // of hosts
};

// Sets what is not set yet.
Result<void, Failure> keep_host_resolver(const HostResolver& desired);
void release_host_resolver(const std::string& bridge);

}  // namespace weft::daemon
