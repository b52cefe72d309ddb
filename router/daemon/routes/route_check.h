// SPDX-License-Identifier: Apache-2.0
// Asks the kernel where it would forward a container's packet for each route. No packet is sent.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/daemon/routes/route_plan.h"

namespace weft::daemon {

// By prefix: the rule, route or setting of another program that keeps the route from working.
std::map<IpNet, std::string> find_route_obstacles(const std::vector<routes::Decision>& decisions,
                                                  const RoutePlan& plan,
                                                  const RouteSurroundings& around);

}  // namespace weft::daemon
