// SPDX-License-Identifier: Apache-2.0
// The map as JSON: hosts, how this one reaches them and why not otherwise, and container
// connections. A function of the same snapshot as status and report. Fields:
// docs/reference/http-api.md.
#pragma once

#include <string>

#include "ipam-crdt/owned_table.h"
#include "router/daemon/map/conversations.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// What not everybody is told. Null: the map has null there.
struct MapDetails {
  const ipam::OwnedMap* containers = nullptr;  // of this host; with them, names of others'
  const Traffic* traffic = nullptr;
};

std::string map_json(const Snapshot& snapshot, const MapDetails& details);

}  // namespace weft::daemon
