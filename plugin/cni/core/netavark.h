// SPDX-License-Identifier: Apache-2.0
// Podman's networks, whose containers netavark has a program of the driver's name connect. Its JSON
// becomes the parameters of a CNI call, and the result its "status block". Source: netavark's
// plugin-API.md, api_version 1.0.0; calls of podman 5.4.2 are in the tests.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "plugin/cni/core/config.h"

namespace weft::cni {

// portmap makes rules for each single port: on a busy machine 512 took 25 seconds.
inline constexpr std::size_t kPublishedPortsMax = 256;

struct PublishedPort {
  int host = 0;
  int container = 0;
  std::string protocol;  // tcp, udp or sctp
  std::string host_ip;   // empty: all addresses of the host
  friend bool operator==(const PublishedPort&, const PublishedPort&) = default;
};

struct NetavarkCall {
  Environment env;  // without verb and search path
  NetConf conf;
  bool names = true;  // the container has names, and asks weaver for others'
  std::vector<PublishedPort> ports;
  // The first fault of what could be decoded. A container is disconnected all the same.
  std::optional<Fault> fault;
};

// The input of `create`: a network that podman is about to keep. Refuses what weaver cannot do.
Result<NetConf, Fault> parse_new_network(const Json& network);
// The answer: the network with its addresses left to weaver. Podman would name the first address as
// gateway if there were none.
Json kept_network(Json network, Cidr subnet, std::optional<Ipv4Addr> gateway);

// The input of `setup` and `teardown`. A fault: it does not say which container or interface.
Result<NetavarkCall, Fault> parse_netavark_call(std::string_view text, const std::string& netns);

// The answer to `setup`. It names no DNS server beside weaver: musl asks all at once, and another's
// NXDOMAIN for a mesh name could come first.
Json status_block(const NetavarkCall& call, const CniResult& result);

// The configuration with which the CNI plugin portmap publishes the ports. `result` is that of the
// container's ADD; none: they are to be closed.
std::string portmap_config(const NetavarkCall& call, const CniResult* result);

}  // namespace weft::cni
