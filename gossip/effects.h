// SPDX-License-Identifier: Apache-2.0
// The outputs of the mesh node, as values; carry them out in order. The driver moves bytes and
// resolves names; the composition (peer) handles channel messages and overlay events.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/log.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "crypto/session_key.h"
#include "gossip/link_id.h"
#include "gossip/trust/stored_trust.h"

namespace weft::gossip {

// The data carried by gossip for one subject. The text on the wire is in to_string(channel).
enum class Channel : std::uint8_t { topology, ipam, nameserver, pods, pairs, config };

struct Dial {  // open TCP to `to`; answer with on_dialled or on_dial_failed
  LinkId link;
  Endpoint to;
  std::string proxy_target{};  // "host:port" to ask the HTTP proxy for; empty: dial directly
};
struct Resolve {  // look the host name up; answer with on_resolved
  std::string host;
};
struct Send {  // append to the stream
  LinkId link;
  Bytes bytes;
};
struct Close {  // flush what was sent, briefly, and close; the node has already forgotten the link
  LinkId link;
};
// The connection to `peer` is in our table; the data plane may use it from now on.
struct LinkReady {
  LinkId link;
  PeerName peer;
  std::string nickname;
  std::uint64_t conn_uid = 0;  // the same number on both sides
  bool outbound = false;       // we dialled
  Endpoint local;
  Endpoint remote;  // of the TCP connection; if we dialled an extra port, with the real one
  // The key for overlay traffic: absent without a password and on links both ends trust.
  std::optional<crypto::SessionKey> overlay_key;
  std::vector<std::string> overlays;  // the peer's, most preferred first; empty: compatibility mode
  bool is_weave = false;              // the peer is Weave's daemon, or supports no more than that
  bool stream_encrypted = false;      // the TCP connection, even if both ends trust the network
  bool has_udp_address = true;        // false: we reach the peer only through a proxy
  bool proxied = false;               // we dialed through an HTTP proxy
  bool marks_floods = false;          // the peer advertises `flood1`
  bool looks_up = false;              // the peer advertises `lookup1`
  // It stands in for a link between public addresses, which is better if this one has no UDP.
  bool is_shortcut = false;
  std::optional<Duration> key_renewal{};  // our interval, if both ends advertise `rekey1`
};
struct LinkGone {
  LinkId link;
  PeerName peer;
};
struct OverlayControl {  // tag 7 (and 1..3 in compatibility mode, as index-less): for the overlay
  LinkId link;
  Bytes payload;  // without the tag byte
};
struct RoutesChanged {};  // or the hosts that can agree on keys, or who is a member
struct PeerGone {         // garbage-collected from the topology
  PeerName peer;
};
struct Suspected {  // another host misses this neighbor's heartbeats: probe it now
  PeerName peer;
};
enum class Delivery : std::uint8_t {
  gossip,
  broadcast,
  unicast,
  comparison,  // no message, but the neighbour's state differs from ours
  neighbour,   // from its owner to ours
  // No message: it is time to send our hash to a neighbor that exchanges whole states.
  older_comparison,
};
struct ChannelMessage {  // for the owner of the channel; answer errors with on_channel_error
  LinkId link;
  Channel channel = Channel::ipam;
  Delivery delivery = Delivery::gossip;
  PeerName source;  // broadcast, unicast: the originator; else the neighbour
  Bytes payload;
  std::uint64_t hash = 0;  // comparison: of the neighbor's state
};
struct TargetsChanged {};  // the list of direct peers changed: persist it
struct TrustChanged {      // who may be in the mesh: persist it
  trust::Change change;
};
struct Joined {  // a host has come in by our invitation, which is used up
  PeerName peer;
  std::string nickname;
};

using Effect = std::variant<Dial, Resolve, Send, Close, LinkReady, LinkGone, OverlayControl,
                            RoutesChanged, PeerGone, Suspected, ChannelMessage, TargetsChanged,
                            TrustChanged, Joined, LogLine>;
using Effects = std::vector<Effect>;

}  // namespace weft::gossip
