// SPDX-License-Identifier: Apache-2.0
// The address at which the mesh's sockets listen. They take IPv6 only where somebody has asked for
// IPv6: a host whose firewall knows IPv4 alone would else be open after an upgrade.
#pragma once

#include <string>
#include <vector>

#include "base/endpoint.h"
#include "router/daemon/options/options.h"

namespace weft::daemon {

// That of --host. Without it "::" if pods have IPv6 or one of `peers` is an IPv6 address, else
// 0.0.0.0.
Endpoint listening_at(const Options& options, const std::vector<std::string>& peers);

// Where sockets at `listening` send from to the IPv6 internet; nothing if they cannot.
std::optional<IpAddr> global_address(const Endpoint& listening);

// An IPv6 address is bound even if the host lacks it, since it may come seconds after the start.
bool is_missing(const Endpoint& listening);

}  // namespace weft::daemon
