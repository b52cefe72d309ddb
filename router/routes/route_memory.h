// SPDX-License-Identifier: Apache-2.0
// What a host remembers about the mesh's routes across restarts.
#pragma once

#include <map>
#include <set>
#include <string>

#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::routes {

struct RouteMemory {
  std::set<IpNet> needs_own_route;  // see Service
  // Of the hosts that routes name, also if they are gone.
  std::map<PeerName, std::string> nicknames;
  // The tag or name by which this host uses an exit route (empty: none), and its peer name when
  // that last matched.
  std::string exit_word{};
  PeerName exit_client{};
  std::set<IpAddr> lan_peers{};  // see Role::lan_peer; only those inside a route's prefix
  friend bool operator==(const RouteMemory&, const RouteMemory&) = default;
};

}  // namespace weft::routes
