// SPDX-License-Identifier: Apache-2.0
// Reads the TCP sockets of all containers on the bridge, in their own namespaces. A look takes some
// milliseconds for each container, so a helper thread does it, and only while somebody looks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/address_mapping.h"
#include "router/daemon/map/conversations.h"

namespace weft::daemon {

class TrafficReader {
 public:
  struct Sources {
    std::string bridge;
    std::optional<Cidr>
        range;  // of containers' addresses; elsewhere a Service may hide its backend
    std::string policy_socket;  // weave-npc's
    AddressMapping mapping{};
  };
  explicit TrafficReader(Sources sources) : sources_(std::move(sources)) {}

  // Blocks. Nothing has a speed at the first reading, for want of another to compare it with.
  Traffic read();
  bool compared() const { return readings_ > 1; }

 private:
  Sources sources_;
  std::vector<ContainerSockets> before_;
  std::uint64_t readings_ = 0;
};

}  // namespace weft::daemon
