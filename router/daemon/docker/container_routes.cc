// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/container_routes.h"

#include "router/host/linux/netns.h"

namespace weft::daemon {

std::vector<linux_net::Route> routes_inside(const DockerContainer& container) {
  for (const std::string& path : container.namespaces) {
    const auto ns = linux_net::NetNs::open(path);
    if (!ns) continue;
    auto nl = linux_net::Netlink::open(*ns);
    if (!nl) continue;
    auto found = linux_net::select_routes(
        *nl, [](const linux_net::Route& route) { return route.table == linux_net::kMainTable; });
    if (found) return std::move(*found);
  }
  return {};
}

}  // namespace weft::daemon
