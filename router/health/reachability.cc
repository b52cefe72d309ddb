// SPDX-License-Identifier: Apache-2.0
#include "router/health/reachability.h"

namespace weft::health {

Reachability PathFacts::of(PeerName host) const {
  using Path = Reachability::Path;
  if (host == self) return {.path = Path::self};
  const auto route = next_hops.find(host);
  const PeerName hop = route == next_hops.end() ? PeerName() : route->second;
  const PeerName first = hop.known() ? hop : host;
  Reachability out{.relay = hop == host ? PeerName() : hop};
  if (direct_paths.contains(host)) {
    out.path = Path::direct;
  } else if (keys_missing.contains(host)) {
    out.path = Path::keys_missing;
  } else if (silent_neighbors.contains(first)) {
    // A host keeps the routes over its last connections while those are silent.
    out.path = Path::silent;
  } else if (new_neighbors.contains(first)) {
    out.path = Path::connecting;
  } else if (hop.known()) {
    out.path = hop == host ? Path::connection : Path::relay;
    out.doubtful = silent_neighbors.contains(host);
  }
  return out;
}

}  // namespace weft::health
