// SPDX-License-Identifier: Apache-2.0
// What a host remembers about the mesh's routes across restarts, and its table in the state file.
#pragma once

#include <map>
#include <set>
#include <string>

#include "base/ip_addr.h"
#include "base/peer_name.h"
#include "base/result.h"

struct sqlite3;

namespace weft::daemon {

struct RouteMemory {
  std::set<IpNet> needs_own_route;  // see routes::Service
  std::map<PeerName, std::string>
      nicknames;  // of the hosts that routes name, also if they are gone
  friend bool operator==(const RouteMemory&, const RouteMemory&) = default;
};

Result<> read_route_memory(sqlite3* db, RouteMemory& memory);
bool put_route_memory(sqlite3* db, const RouteMemory& memory);

}  // namespace weft::daemon
