// SPDX-License-Identifier: Apache-2.0
// What `weave setup docker` finds: weaver's word on bridge and addresses, Docker's network, and
// Docker's configuration.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ip.h"
#include "router/cli/api.h"
#include "router/cli/setup/docker_client.h"
#include "router/client/docker_files.h"
#include "router/config/json_text.h"

namespace weft::cli {

inline constexpr std::string_view kDockerNetwork = "weave";
inline constexpr std::string_view kDockerBridgeOption = "com.docker.network.bridge.name";
inline constexpr std::string_view kDockerUnitFile =
    "/etc/systemd/system/docker.service.d/50-weave.conf";

struct DockerInfo {
  std::string api, plugin;  // paths of sockets: Docker's, and ours for its plugins
  std::string bridge, gateway;
  std::string block;  // whose addresses Docker gives out; empty: nothing is set up
  int mtu = 0;
  Cidr subnet;
  std::vector<std::string> servers;  // that were added to Docker's "dns"
  std::vector<std::string> search;   // and to its "dns-search"
  std::vector<std::string> options;  // and to its "dns-opts"
};

// Parses weaver's answer to a request for /docker.
Result<DockerInfo, Failure> parse_docker_info(const Result<std::string, Failure>& answer);
Result<DockerInfo, Failure> docker_info(const Api& api);

// The bridge that a network of Docker's is on, and the block of its addresses; empty: none.
std::string bridge_of(const nlohmann::json& network);
std::string block_of(const nlohmann::json& network);

struct DockerFile {
  std::string path;
  std::vector<std::string> arguments;  // of the running dockerd
  config::JsonText text;
};
// A failure says which line of the file is wrong, and what to do.
Result<DockerFile, Failure> read_docker_file();

}  // namespace weft::cli
