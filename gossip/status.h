// SPDX-License-Identifier: Apache-2.0
// A snapshot of the mesh for operators: plain values, which the daemon formats as text and JSON.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/link_end.h"
#include "gossip/link_id.h"
#include "gossip/topology_wire.h"
#include "gossip/trust/membership_document.h"
#include "gossip/trust/secret_text.h"

namespace weft::gossip {

struct PeerStatus {
  PeerName name;
  std::string nickname;
  PeerUid uid;
  std::uint64_t version = 0;
  std::optional<ShortId> short_id;
  std::vector<ConnectionRecord> connections;
  std::optional<bool> answers_ping{};  // known of neighbors, and of hosts that sign their records
};

// Weave's words for the state of a link or of a target that is not connected.
enum class LinkState : std::uint8_t {
  established,
  pending,  // introduced, but no overlay carries data both ways yet
  waiting,
  failed,
  connecting,
  retrying,
};
std::string_view to_string(LinkState state);

// How a peer was authenticated.
enum class LinkTrust : std::uint8_t {
  none,         // the mesh has no password
  keyless,      // a secret alone: Weave, or Weft before it had host keys
  secret,       // its host key, and the proof of a secret
  member_list,  // its host key, as the membership document names it
};
std::string_view to_string(LinkTrust trust);

// Of a peer that was refused for want of a secret: what this host can tell of the one that it has.
enum class RefusedSecret : std::uint8_t {
  none,     // it was not refused for that
  unsure,   // perhaps an earlier one of this mesh
  earlier,  // an earlier one
  foreign,  // none that this mesh has had
};

struct LinkStatus {
  std::optional<LinkId> link;  // set for live connections: the overlay adds its attributes
  bool outbound = false;
  Endpoint address;
  LinkState state = LinkState::pending;
  PeerName peer;  // of a live connection
  std::string nickname;
  bool encrypted = false;  // the overlay's traffic on this link
  LinkTrust trust = LinkTrust::none;
  bool older_secret = false;  // the peer lacks the newest of our passwords
  std::string error;          // why the last attempt failed
  LinkCause cause = LinkCause::other;
  std::string target;              // as the operator gave it, if it is a direct target
  std::optional<TimePoint> retry;  // of a failed or waiting target
  bool retry_never = false;        // ourselves, or a name collision
  std::uint64_t attempts = 0;
  // For a link that ended: the peer introduced itself at the last attempt, so it lives.
  bool answered = false;
  // It ended at the connection limit of one end, and other hosts relay frames to the peer.
  bool at_limit = false;
  bool hung_up = false;  // an inbound connection that its dialer left before the introduction
  bool greeted = false;  // likewise: something there speaks the protocol, even if it told no name
  RefusedSecret refused_secret = RefusedSecret::none;
  std::optional<IpNet> pods6{};  // of a live connection: the prefix of the peer's pods, if any
  bool proxied = false;          // dialed through the HTTP proxy
  std::optional<TimePoint> opened_at{};   // of a live connection that was never established
  std::optional<TimePoint> keys_since{};  // of the TCP stream, if its keys are renewed
  bool has_public_address = false;  // of a live connection that has moved to a private address
  // Of an inbound link that has ended:
  LinkEnd end = LinkEnd::failed;
  EndedLink ended{};
  bool first_attempt = false;  // no other has come from its address lately
};

// Sizes of everything in the node that can grow with peers or time.
struct NodeLoad {
  std::size_t links = 0;  // those being dialled or introduced included
  std::size_t connections = 0;
  std::size_t peers = 0;  // in the topology
  std::size_t discovered = 0;
  std::size_t candidates = 0;  // addresses the connector knows
  std::size_t failed_inbound = 0;
  std::size_t pending_news = 0;  // largest number of pending kinds for one neighbour
  std::size_t unsent_bytes = 0;  // largest number that one neighbour has not taken
  std::size_t relays = 0;        // changed peers that have to be relayed
  std::size_t own_news = 0;      // peers that our next update is about
  std::size_t remembered = 0;    // last known addresses of lost neighbours
  std::size_t digests = 0;       // of gossip relayed on unknown channels
};

// Which hosts have the newest secret, and who still needs an older one.
struct SecretStatus {
  std::uint64_t number = 0;  // of the membership document; 0: none is signed
  trust::JoinPolicy join_policy = trust::JoinPolicy::weave;
  std::optional<trust::Fingerprint> admin;  // none: anybody's first document counts
  std::size_t secrets = 0;                  // accepted; 0: the mesh has no password
  std::size_t hosts = 0;                    // reachable, with a key; this one included
  std::size_t holders = 0;                  // those of them that have the newest secret
  std::vector<PeerName> behind;             // the others
  std::vector<PeerName> away;               // on the member list, and unreachable
  std::vector<PeerName> member_list;        // of the document
  std::vector<PeerName> newcomers;          // would be on the next one's, too
  std::vector<PeerName> struck_on_roll;     // see trust::Members
  std::vector<PeerName> keyless;            // reachable peers without a key
  std::vector<PeerName> need_older;         // those of them that came to this host by an older one
  std::map<PeerName, std::size_t> need_older_elsewhere;  // how many at which other host
  std::size_t connections = 0;                           // of this host
  std::size_t connections_newest = 0;                    // whose other end has the newest
  std::size_t spreading = 0;                             // neighbors yet to confirm our document
  std::uint64_t undone = 0;  // the last document signed here, if another undid it
};

// A brief status leaves out what grows with the square of the mesh: other peers' connections.
enum class Detail : std::uint8_t { brief, full };

struct MeshStatus {
  PeerName name;
  std::string nickname;
  std::uint16_t port = 0;
  bool encrypted = false;
  bool discovery = false;
  std::size_t conn_limit = 0;
  bool partial = false;           // there are too many hosts to connect to all
  std::vector<PeerStatus> peers;  // ourselves first
  std::vector<LinkStatus> links;
  std::uint64_t termination_count = 0;
  std::uint64_t stray_connections = 0;  // inbound ones that did not speak the protocol
  std::vector<std::string> targets;
  std::vector<IpNet> trusted_subnets;
  // Two hosts share a name, ours or another peer's: their names and addresses, and the fix.
  std::optional<std::string> name_collision;
  PeerName colliding_name{};             // that name, while there is a collision
  bool yielded = false;                  // see MachineState
  std::vector<PeerName> struck_on_roll;  // revoked, but on the member list
  bool revoked = false;                  // this host, as others say
  bool undone = false;                   // see SecretStatus
  std::vector<PeerName> unrouted{};      // no neighbors; gossip reaches them, and frames do not
  std::uint64_t forged_records = 0;      // ignored: not signed by the host that they speak of
  std::vector<PeerName> unlisted{};      // in an invite-only mesh; this host may be among them
  bool tolerates_unlisted = false;       // see trust::Members
  bool needlessly_admits_weave = false;  // the mesh has an admin key, and only hosts with a key
};

}  // namespace weft::gossip
