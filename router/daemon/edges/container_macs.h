// SPDX-License-Identifier: Apache-2.0
// Follows containers that bring their MAC address from another host, as Docker's do with a static
// IP address. This host would drop their frames as a loop, and others would still send to the old
// host. So their addresses are claimed in the data plane, and then announced to the mesh.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/mac.h"
#include "router/host/watch/host_watcher.h"
#include "router/io/event_loop.h"

namespace weft::daemon {

// Each address comes with the name of the other host.
struct ClaimedMacs {
  std::map<MacAddr, std::string> moved;       // of those given, the ones learned from another host
  std::map<MacAddr, std::string> duplicates;  // further ones that both hosts keep sending from
  std::vector<MacAddr> contested;             // further ones of another host that were used here
};
using ClaimMacs = std::function<ClaimedMacs(const std::vector<MacAddr>&)>;

void watch_container_macs(io::EventLoop& loop, host_watch::HostWatcher& watcher, std::string bridge,
                          ClaimMacs claim);

}  // namespace weft::daemon
