// SPDX-License-Identifier: Apache-2.0
// What the data plane is told: its options, the workers and programs that it can use, and routes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "crypto/host_key.h"
#include "crypto/packet_aead.h"
#include "router/dataplane/fastdp/core/maps.h"
#include "router/dataplane/swift/core/nat/pairs.h"

namespace weft::dataplane {

// The strict (established and symmetric) routes, copied from the mesh node when they change.
struct Routes {
  std::map<PeerName, PeerName> unicast;                      // destination → neighbour
  std::map<PeerName, std::vector<PeerName>> broadcast_hops;  // origin → neighbours
  std::map<PeerName, ShortId> short_ids;                     // only if wants_short_ids()
  // The neighbor that brings each origin's floods, where that is not the next hop towards it.
  std::map<PeerName, PeerName> broadcast_parents{};
};

struct Config {
  PeerName name;
  std::uint16_t port = 6783;  // UDP
  // "swift" has no effect until there are workers for it; see enable_swift.
  std::vector<std::string> overlays{"sleeve"};
  std::size_t bridge_mtu = 65535;  // see overlay::Forwarding
  // The assumed MTU of pods on Weave's hosts: its bridge silently drops larger frames, so those are
  // fragmented or answered here. None: the same as ours.
  std::optional<int> weave_mtu{};
  // Log every decision about a frame: slow, for --pkt-debug.
  bool traces = false;
};

// The packet workers that swift can use.
struct SwiftConfig {
  std::vector<crypto::AeadChoice> aeads;    // crypto::usable_aeads(), or some of them
  std::vector<std::uint16_t> stream_ports;  // the own source port of each worker, in order
  swift::RouteMtu route_mtu{};
  Duration rekey_interval = std::chrono::seconds(120);
  // With a password: what relays pass on between us and hosts that can do it is sealed. Outlives
  // the data plane.
  const crypto::HostKeyPair* host_key = nullptr;
  // With host_key: where the workers also receive for direct paths. 0: there shall be none.
  std::uint16_t direct_port = 0;
  std::vector<IpNet> pods{};  // whose addresses are no host's
  SocketFamilies families{};  // of the workers' sockets
  std::size_t direct_paths_max = swift::Pairs::kPathsMax;
};

// The programs in the kernel that plain links can use.
struct KernelConfig {
  int mtu = 0;               // of the bridge
  bool direct_only = false;  // see fastdp::Maps
  // State that an earlier run left, which may stay in use.
  std::optional<fastdp::Maps::Held> held;
};

}  // namespace weft::dataplane
