// SPDX-License-Identifier: Apache-2.0
// What PathSync transfers. It is signed, because a container can send a frame that looks like its
// host's. docs/wire/path-sync.md.
#pragma once

#include "gossip/trust/config_wire.h"
#include "router/peer/path_sync.h"

namespace weft::peer {

struct PathState {
  Bytes config, names;  // a message of each channel
  friend bool operator==(const PathState&, const PathState&) = default;
};

PathSync::Snapshot sign_snapshot(const PathState& state, std::uint64_t serial, PeerUid run,
                                 const crypto::HostKeyPair& host);
// Nothing unless that run of that host has signed it.
std::optional<PathState> open_snapshot(const PathSync::Snapshot& snapshot, PeerUid run,
                                       const crypto::HostKey& host);

}  // namespace weft::peer
