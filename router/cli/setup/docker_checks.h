// SPDX-License-Identifier: Apache-2.0
// What `weave setup docker` looks at on this host before it changes anything. A failure includes
// the command that fixes it.
#pragma once

#include <string>

#include "router/cli/setup/docker_info.h"

namespace weft::cli {

// A container that publishes port 53 on all addresses would not start again beside weaver.
Result<void, Failure> check_port_53(const DockerClient& docker);

// Containers on Docker's other networks will ask `server` first, so they must get an answer.
Result<void, Failure> check_other_networks(const Context& context, const DockerClient& docker,
                                           const std::string& bridge, Ipv4Addr server);

// Docker turns IPv6 forwarding on for a network with IPv6. Fails if that would harm this host.
Result<void, Failure> check_ipv6_forwarding();

}  // namespace weft::cli
