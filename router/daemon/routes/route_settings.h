// SPDX-License-Identifier: Apache-2.0
// Gathers the settings that a RoutePlan depends on from the other parts of the daemon.
#pragma once

#include <optional>

#include "router/daemon/options/options.h"
#include "router/daemon/routes/plan/route_plan.h"

namespace weft::peer {
class Peer;
}

namespace weft::daemon {

class DockerService;
class HostNetwork;

// Nothing if no access rules apply to this host.
std::optional<rules::Mode> access_mode(const Options& options, const peer::Peer& peer);

// Whether a change of the address ring can change the plan.
bool nat_follows_ring(const Options& options, const peer::Peer& peer);

// All except `udp_ports` and `bridges`.
RouteSettings read_route_settings(const Options& options, const peer::Peer& peer,
                                  const HostNetwork& network, const DockerService& docker);

}  // namespace weft::daemon
