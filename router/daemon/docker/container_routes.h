// SPDX-License-Identifier: Apache-2.0
// Reads the routing table of a Docker container. Docker's API does not say which of a container's
// networks has its default route.
#pragma once

#include <vector>

#include "router/daemon/docker/docker_objects.h"
#include "router/host/linux/route.h"

namespace weft::daemon {

// Of the main table. Empty if the container is stopped, or cannot be inspected.
std::vector<linux_net::Route> routes_inside(const DockerContainer& container);

}  // namespace weft::daemon
