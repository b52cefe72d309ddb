// SPDX-License-Identifier: Apache-2.0
// Tells a clone from a host that has moved. Both run on a machine with another UUID, and have the
// original's name and key. But only a clone runs at the same time as its original.
// docs/wire/gossip.md has the rules.
#pragma once

#include <cstdint>
#include <map>

#include "base/peer_name.h"

namespace weft::gossip {

enum class MachineState : std::uint8_t {
  unchanged,  // also if the UUID cannot be read
  changed,
  yielded,  // changed, and the original was seen alive: this host stays out of the mesh
};

inline constexpr const char* kYielded =
    "this host is a clone of a running host, so it stays out of the mesh and allocates no "
    "addresses";

// Belongs to a neighbor's connection. A connection may outlast its host, so only a message that
// arrives after a rival has appeared shows that both run.
class Rivals {
 public:
  void on_message() { ++messages_; }
  // Returns whether the neighbor has sent a message since this run of a rival first came.
  bool on_rival(PeerUid run);

 private:
  std::uint64_t messages_ = 0;
  std::map<std::uint64_t, std::uint64_t> messages_before_;  // by the rival's UID
};

}  // namespace weft::gossip
