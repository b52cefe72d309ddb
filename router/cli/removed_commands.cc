// SPDX-License-Identifier: Apache-2.0
// Commands of Weave's script that Weft does not have, each with its replacement.
#include "router/cli/command.h"

namespace weft::cli {

const std::vector<RemovedCommand>& removed_commands() {
  static const std::vector<RemovedCommand> kRemoved = {
      {"run", "use `docker run --network weave`; `weave setup docker` prepares this host for it"},
      {"start",
       "use `docker start CONTAINER`; unless it uses the network weave, then run `weave attach "
       "CONTAINER`"},
      {"restart",
       "use `docker restart CONTAINER`; unless it uses the network weave, then run `weave attach "
       "CONTAINER`"},
      {"launch-router", "use `weave launch`"},
      {"launch-proxy", "there is no Docker proxy; use `weave setup docker`"},
      {"launch-plugin", "there is no Docker plugin; use `weave setup docker`"},
      {"stop-router", "use `weave stop`"},
      {"stop-proxy", "there is no Docker proxy to stop"},
      {"stop-plugin", "there is no Docker plugin to stop"},
      {"proxy", "there is no Docker proxy; use `weave setup docker`"},
      {"setup-cni", "copy weave-net and weave-ipam to /opt/cni/bin; see docs/cni.md"},
      {"attach-bridge", "the daemon manages its bridge itself"},
      {"create-bridge", "the daemon creates its bridge itself"},
      {"bridge-type", "there is one kind of bridge; see `weave report -f /Router/Interface`"},
      {"docker-bridge-ip", "ask docker: `docker network inspect bridge`"},
  };
  return kRemoved;
}

}  // namespace weft::cli
