// SPDX-License-Identifier: Apache-2.0
// Decides which packets may pass between the mesh and the host's other interfaces.
#pragma once

#include <string>
#include <vector>

#include "router/daemon/routes/plan/route_plan.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"

namespace weft::daemon {

// The bridges, other than `own`, whose ports all lead to this host's containers or virtual
// machines.
std::vector<std::string> find_local_bridges(const std::vector<linux_net::Link>& links,
                                            const std::string& own);

HostBridges classify_interfaces(const std::vector<linux_net::Link>& links,
                                const std::vector<linux_net::IfAddr>& addresses,
                                const std::string& own);

// Whether Docker would choose this name for a bridge. nerdctl's names have the same form.
bool is_named_like_dockers(std::string_view bridge);

// For the family of `nat`.
linux_net::ForwardRules plan_forwarding(const linux_net::HostRules& nat,
                                        const std::vector<routes::Decision>& decisions,
                                        const RouteSettings& settings,
                                        const RouteSurroundings& around);

}  // namespace weft::daemon
