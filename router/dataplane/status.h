// SPDX-License-Identifier: Apache-2.0
// What the data plane tells about itself: counters, and the state of links, relayed peers and MAC
// addresses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/endpoint.h"
#include "base/mac.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/dataplane/forwarding/drops.h"
#include "router/dataplane/forwarding/request_router.h"
#include "router/dataplane/swift/core/status.h"

namespace weft::dataplane {

struct Counters {
  std::uint64_t captured_frames = 0, captured_bytes = 0;
  std::uint64_t injected_frames = 0, injected_bytes = 0;
  std::uint64_t sent_datagrams = 0, received_datagrams = 0;
  std::uint64_t relayed_frames = 0;
  std::uint64_t unlearnt_macs = 0;  // see overlay::MacTable::refused()
  overlay::RequestCounts requests;
  std::uint64_t fallback_requests = 0;  // see overlay::RequestFallback
  // Dropped datagrams, and frames for a neighbour whose address is not known yet.
  std::uint64_t dropped_unknown_sender = 0, dropped_forged = 0, dropped_replayed = 0,
                dropped_malformed = 0, dropped_no_address = 0;
  std::uint64_t dropped_foreign = 0;    // by the kernel path: from an address that no link has
  std::uint64_t dropped_no_pair = 0;    // no keys in time with a host behind a relay
  std::uint64_t dropped_tcp_queue = 0;  // the TCP fallback did not keep up
  overlay::DropCounts dropped;          // frames
  // How often frames had to leave swift: its datagrams were no longer answered, or keys were not
  // agreed on or renewed.
  std::uint64_t swift_lost_unanswered = 0, swift_lost_keys = 0;
};

struct LinkOverlayStatus {  // for `status connections` and the report
  std::string overlay;      // "fastdp", "swift", "sleeve", "tcp", or "none"
  bool established = false;
  bool encrypted = false;
  std::optional<int> mtu;
  std::string waiting_for;  // why it is not established: which port and direction to look at
  std::string no_kernel;    // why the kernel does not carry it, though there is a kernel path
  // Set if both ends know swift, whether it is in use or not.
  std::optional<swift::TunnelStatus> swift;
  bool spare = false;  // see tcp::Tunnel
  std::optional<TimePoint> sleeve_keys_since{};
};

struct PingPath {           // how frames leave for a host
  PeerName relay;           // the first; unknown: there is none
  std::string overlay;      // of the first hop
  bool encrypted = false;   // the first hop
  bool end_to_end = false;  // relays cannot decrypt
  int mtu = 0;
};

struct DirectPath {  // beside the relays
  Endpoint to;
  int mtu = 0;  // for pods' packets
  std::optional<Duration> round_trip;
  TimePoint since;
  std::optional<unsigned> lost_percent{};
  swift::HeavyLoss heavy_loss = swift::HeavyLoss::none;
  bool lasting_loss = false;
};

struct RelayedPeer {  // a host that we have no link with
  PeerName peer;
  PeerName by{};          // the neighbour on the way; unknown: a direct path is the only one
  bool readable = false;  // to those others
  std::optional<std::uint32_t> epoch;  // of the keys in use; none: there are none now
  std::string trouble;                 // why frames to it are dropped; empty: they are not
  std::optional<DirectPath> direct;    // by which frames go
  std::string why_relayed;         // there is no direct path, and why; empty: nobody has sought one
  std::optional<TimePoint> retry;  // when it is sought again
};

struct MacStatus {
  MacAddr mac;
  PeerName peer;
  TimePoint last_seen;
};

}  // namespace weft::dataplane
