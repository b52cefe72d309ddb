// SPDX-License-Identifier: Apache-2.0
// The links of a host, from the decision to dial (or the accept) to their end, and the table of its
// connections: the links whose peers were let in.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/log.h"
#include "gossip/clones.h"
#include "gossip/frame_queue.h"
#include "gossip/intro.h"
#include "gossip/link.h"
#include "gossip/link_id.h"
#include "gossip/sender.h"
#include "gossip/trust/rules.h"

namespace weft::gossip {

struct PeerLink {
  LinkId id;
  bool outbound = false;
  Endpoint local;
  Endpoint remote;             // 0.0.0.0 if only the proxy resolves the peer's name
  std::string proxy_target{};  // "host:port" if dialed through the HTTP proxy, else empty
  // A discovered address must lead to a peer we have heard of; others may bring a stranger.
  bool accept_new = true;
  PeerName beside{};           // we dialed in order to replace this peer's connection
  std::uint64_t replaces = 0;  // see Introduction
  PeerName checks{};           // we dialed only to check this peer's public address
  // We dialled only to learn which secret this host has, which we have refused: see RefusedHosts.
  std::optional<crypto::HostKey> called_back{};
  bool we_trust = false;                       // the remote address lies in a trusted subnet
  std::uint64_t conn_id = 0;                   // ours
  std::optional<Link> stream{};                // none while dialling
  std::vector<trust::SecretDigest> offered{};  // the secrets that we named when it began

  // Set from the introduction on.
  std::optional<Introduction> theirs{};
  std::uint64_t conn_uid = 0;
  bool ready = false;  // in the table
  bool established = false;
  bool silent = false;           // the peer has stopped answering: over UDP, or in the handshake
  bool stalled = false;          // silent, and advertised as not established until it answers
  bool cut = false;              // silent, and not even TCP is acknowledged
  bool lossy = false;            // the peer answers over UDP, but many packets are lost
  bool has_sent_frames = false;  // by the TCP fallback
  bool ring_checked = false;     // the peer has our address ring's ID, or was sent the ring
  bool overlay_encrypted = false;
  bool delta = false;       // both ends speak delta gossip
  bool signatures = false;  // with signed records
  bool rings = false;       // both ends know differences of address rings
  TimePoint ready_since{};
  std::optional<TimePoint> suspected_at{};
  bool listed = false;  // the peer's record has had a connection to us
  std::optional<TimePoint> unlisted_since{};
  Rivals rivals{};

  Sender sender{};
  FrameQueue frames{};
  bool draining = false;   // gossip waits for on_drained
  std::size_t unsent = 0;  // bytes handed to the driver since it was last drained
};

// A line of the log that names the peer, if it has told its name, and its address.
LogLine log_line(LogLevel level, const PeerLink& link, std::string text);

class Links {
 public:
  PeerLink& add(PeerLink link);  // numbers it
  PeerLink* find(LinkId id);
  PeerLink* neighbour(PeerName peer);
  // Enters the link into the table. Its peer has no other connection.
  void connect(PeerLink& link, TimePoint now);
  // Returns the link, which is gone from here and from the table.
  std::optional<PeerLink> take(LinkId id);

  const std::map<LinkId, PeerLink>& all() const { return links_; }
  const std::map<PeerName, LinkId>& table() const { return table_; }
  // Those in the table, ordered by peer.
  std::vector<const PeerLink*> connections() const;

 private:
  std::uint64_t last_ = 0;
  std::map<LinkId, PeerLink> links_;
  std::map<PeerName, LinkId> table_;
};

}  // namespace weft::gossip
