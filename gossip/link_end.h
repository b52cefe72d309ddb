// SPDX-License-Identifier: Apache-2.0
// Why a link ends, and what follows from that for redialing, the address book and the counters.
// The node collects the facts and carries out the decision.
#pragma once

#include <cstdint>
#include <string>

#include "gossip/trust/link_cause.h"

namespace weft::gossip {

using trust::LinkCause;

enum class LinkEnd : std::uint8_t {
  failed,          // a protocol error or a timeout, or we refuse the peer
  closed_by_peer,  // the stream has ended
  peer_at_limit,   // the same, probably because of the peer's connection limit
  at_limit,        // our own connection limit
  own_address,     // this host has dialed itself
  duplicate,       // another connection to the same peer takes its place
  evicted,         // too many handshakes are unfinished
  no_overlay,      // packets do not get through
  abandoned,       // the peer's record shows that it has closed its end
  spare,           // a partial mesh does not need it, or the old link works again
  checked,         // it was opened only to check an address
};

constexpr bool is_by_peer(LinkEnd end) {
  return end == LinkEnd::closed_by_peer || end == LinkEnd::peer_at_limit;
}
constexpr bool is_at_limit(LinkEnd end) {
  return end == LinkEnd::at_limit || end == LinkEnd::peer_at_limit;
}

struct LinkEnding {
  std::string reason;
  LinkCause cause = LinkCause::other;
  LinkEnd end = LinkEnd::failed;
};

// How far a link has come. Each stage includes those before it.
enum class LinkStage : std::uint8_t {
  opened,
  greeted,      // the other end speaks the protocol
  admitted,     // it is in the connection table
  standby,      // it has stayed there, and could have used the TCP fallback
  established,  // it has carried frames
};

struct EndedLink {
  bool outbound = false;
  LinkStage stage = LinkStage::opened;
  bool silent = false;     // the peer had stopped answering
  bool unwelcome = false;  // the peer is revoked, or its token is no longer valid
};

enum class Retry : std::uint8_t { after_back_off, at_once, never };

struct EndDecision {
  Retry retry = Retry::after_back_off;  // if we had dialed
  bool address_refused = false;         // the address book gives up after a few refusals
  bool address_unusable = false;        // a LAN address is not preferred again
  bool counted = false;                 // as a terminated connection
  bool logged = false;                  // above the debug level
  friend bool operator==(const EndDecision&, const EndDecision&) = default;
};

EndDecision decide_end(LinkEnd end, const EndedLink& link);

}  // namespace weft::gossip
