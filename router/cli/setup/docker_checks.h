// SPDX-License-Identifier: Apache-2.0
// What `weave setup docker` looks at on this host before it changes anything. Each check returns
// why it must not go on, with the command that fixes it; empty: it may.
#pragma once

#include <string>

#include "router/cli/setup/docker_info.h"

namespace weft::cli {

// A container that publishes port 53 on all addresses would not start again beside weaver.
std::string check_port_53(const DockerClient& docker);

// Containers on Docker's other networks will ask `server` first, so they must get an answer.
std::string check_other_networks(const Context& context, const DockerClient& docker,
                                 const std::string& bridge, Ipv4Addr server);

// Docker turns IPv6 forwarding on for a network with IPv6. Returns why that would harm this host.
std::string ipv6_forwarding_harm();

}  // namespace weft::cli
