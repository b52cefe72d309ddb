// SPDX-License-Identifier: Apache-2.0
// `weave setup docker`: has Docker's own bridge driver put its containers on our bridge, with
// addresses that this host has reserved for it and names that weaver answers.
#pragma once

#include <string>

#include "router/cli/api.h"

namespace weft::cli {

struct DockerOptions {
  unsigned size = 0;           // prefix length of the block; 0: that which is there, or 24
  bool as_default = false;     // all containers, not only those of --network weave
  bool keep_dns = false;       // leave Docker's DNS settings as they are
  std::string fallback_dns;    // for a host whose own servers no container reaches
  bool print = false;          // say what would be done
  bool says_reachable = true;  // false: the caller does
};

ExitCode set_up_docker(const Context& context, const DockerOptions& options);
ExitCode remove_docker(const Context& context, const DockerOptions& options);
// For `weave reset --force`: also disconnects the containers. `known` counts if weaver is down.
struct DockerPlace {
  std::string api, bridge;
};
Result<void, Failure> evict_docker(const Context& context, const DockerPlace& known);

// The block that Docker gives out; empty: none, or nobody can be asked.
std::string docker_block(const Api& api);
// The same in words, also if weaver is down or has lost its state.
std::string dockers_addresses(const Api& api);

}  // namespace weft::cli
