// SPDX-License-Identifier: Apache-2.0
// Whether this host can serve as the gateway to a prefix.
#pragma once

#include <string>
#include <vector>

#include "router/routes/decision.h"

namespace weft::routes {

struct Service {
  bool works = false;
  bool by_own_route = false;  // and not only by the default route
  // It has, or once had, a route there other than the default route. When a LAN's interface goes
  // down, the default route does not lead there in its place.
  bool needs_own_route = false;
  bool has_inner_lan = false;  // a working route to a part of the prefix
  std::string hint;            // at the cause, if it is known
};

// `needs_own_route` is that of the previous result, also of an earlier run.
Service check_service(const IpNet& prefix, const std::vector<OwnRoute>& routes,
                      bool needs_own_route);

// Names the IPv4 setting of one interface, and the command that turns it on.
std::string forwarding_hint(const std::string& device);

}  // namespace weft::routes
