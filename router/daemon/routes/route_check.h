// SPDX-License-Identifier: Apache-2.0
// Asks the kernel where it would forward a container's packet for each route. No packet is sent.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/condition.h"
#include "router/daemon/docker/docker_objects.h"
#include "router/daemon/routes/plan/route_plan.h"

namespace weft::daemon {

// By prefix: the rule, route or setting of another program that keeps the route from working.
std::map<IpNet, std::string> find_route_obstacles(const std::vector<routes::Decision>& decisions,
                                                  const RoutePlan& plan,
                                                  const RouteSurroundings& around);

// The problems of those of the bridge's subnets that this host does not route to the bridge.
// Overlapping routes of the main table are left to HostNetwork::range_overlaps().
Conditions find_diverted_subnets(const std::string& bridge, const std::vector<IpNet>& addresses);

// The names of containers that miss a route of the mesh, because they have got their default route
// from another of Docker's networks.
std::vector<std::string> find_bypassing_containers(
    const std::map<std::string, DockerContainer>& containers, const std::vector<IpNet>& ranges,
    const std::vector<routes::Decision>& decisions);

}  // namespace weft::daemon
