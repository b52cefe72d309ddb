// SPDX-License-Identifier: Apache-2.0
// Compares what Docker has with what weaver holds, and says what an operator has to fix. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/condition.h"
#include "base/resolv_conf.h"
#include "ipam-crdt/owned_table.h"
#include "router/daemon/docker/docker_host.h"
#include "router/daemon/docker/docker_watch.h"
#include "router/dns/core/directory.h"

namespace weft::daemon {

struct DockerFacts {
  std::string bridge;
  std::optional<Cidr> block;  // that weaver reserves
  ipam::OwnedMap owned;
  std::vector<Cidr> exposed;
  std::optional<IpNet> subnet6;  // of the mesh's containers
  DockerState docker;

  DockerSettings settings;
  std::string server;  // weaver's in "dns"; empty: Docker's containers do not ask it
  std::vector<std::string> added_servers, added_search,
      added_options;                      // by setup, weaver's among them
  std::vector<std::string> host_servers;  // that a container could ask
  SearchRules host_search;
  std::string domain;  // without a final dot
  bool queries_dropped = false;
  bool asks_closed_server = false;  // daemon.json lists weaver, whose DNS server is turned off
  std::optional<DockerSettings> applied{};     // by the running Docker, if known
  const dns::Directory* mesh_names = nullptr;  // null: this host answers no DNS queries
  bool needs_routed = false;  // packets for containers' addresses are meant to arrive unmasqueraded
};

Conditions docker_findings(const DockerFacts& facts);

// Docker's network on that bridge; null: it has none.
const DockerNet* network_on(const DockerState& docker, const std::string& bridge);

}  // namespace weft::daemon
