// SPDX-License-Identifier: Apache-2.0
// Builds what this host reports of its addresses and containers. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "router/daemon/docker/docker_objects.h"
#include "router/rules/inventory.h"

namespace weft::daemon {

struct OwnContainers {
  std::vector<IpAddr> bridge;
  std::set<IpAddr> addresses;
  // Only those of `addresses` count: `weave dns-add` can name any address, also another host's.
  std::set<NamedAddress> names;
  std::string domain;  // "weave.local."
};

rules::Inventory own_inventory(const OwnContainers& own);

}  // namespace weft::daemon
