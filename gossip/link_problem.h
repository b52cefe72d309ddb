// SPDX-License-Identifier: Apache-2.0
// Health rules for links: whether the status lists a link or a dial, and whether it is a problem.
// The node and the daemon only collect the facts. No rule reads the text of an error.
#pragma once

#include <cstdint>

#include "gossip/status.h"

namespace weft::gossip {

// What the node knows about the other end of a link that is no connection.
struct Whereabouts {
  bool guessed = false;         // only the address book or the subnet suggests the address
  bool beside = false;          // it is dialed in order to replace a connection
  bool peer_connected = false;  // the host that belongs to this target is connected
  bool within_reach = false;    // the host that dialed us is another one, and is in the mesh
  bool partial_mesh = false;
};

bool is_listed(const LinkStatus& link, const Whereabouts& peer);

// What the daemon knows beyond the node's status.
struct Circumstances {
  bool overlay_waits = false;  // the overlay of a pending connection can say for what
  bool spare = false;          // another connection's TCP fallback carries its frames
  bool just_started = false;   // no heartbeat can have been answered yet
  bool relayed = false;        // the connection is new, and relays still carry the traffic
  bool vanishing = false;      // the peer is ephemeral, and seems to have been switched off
  bool awaited = false;        // the target is an absent host, which may be starting as we are
};

enum class LinkProblem : std::uint8_t {
  none,
  not_yet,  // it will be one if it outlasts the start
  pending,
  target_unreachable,
  refused,
};

// Of one of `mesh.links`, which are those that are listed.
LinkProblem problem_of(const LinkStatus& link, const MeshStatus& mesh, const Circumstances& around);

}  // namespace weft::gossip
