// SPDX-License-Identifier: Apache-2.0
// Masquerading brings a reply back the way that the request came. Under access rules requests keep
// their addresses, so policy routing has to do that.
#pragma once

#include <vector>

#include "router/daemon/routes/plan/surroundings.h"
#include "router/host/linux/route_rules.h"

namespace weft::daemon {

// Completes `rules`, and appends the routes of their reply paths.
void plan_reply_paths(const std::vector<routes::Decision>& decisions, bool keeps_sources,
                      const RouteSurroundings& around, linux_net::RouteRules& rules,
                      std::vector<linux_net::Route>& out);

}  // namespace weft::daemon
