// SPDX-License-Identifier: Apache-2.0
// Formatting of one connection or target, the same in the texts, the report and the metrics:
// Weave's columns, and for a link that carries no data the reason, and the port and direction to
// check.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

struct LinkText {
  bool live = false;    // a connection (established or pending), not a target that lacks one
  std::string overlay;  // of a live connection: "swift", "sleeve", or "none" before one is chosen
  bool encrypted = false;
  std::optional<int> mtu;
  std::string info;    // Weave's info column; ends with the reason, if there is one
  std::string reason;  // why no data passes, and where to look; empty when established
  // The keys that swift uses; empty if frames go by another overlay, or plain.
  std::string cipher;
  std::optional<std::uint32_t> epoch;
  std::optional<std::chrono::seconds> key_age;
  // With a password: "secret" if the peer has proved one and its host key, "keyless" for Weave and
  // older Weft; and whether the peer lacks the newest of our passwords.
  std::string trust;
  bool older_password = false;
  // Swift sends from one port only, which is slower: the path has a NAT or drops the other ports.
  bool one_source_port = false;
  bool no_batches = false;  // the path loses GSO batches, so datagrams are sent one by one
  // As swift measures them, also while the kernel carries the frames.
  std::optional<Duration> round_trip;
  std::optional<unsigned> lost_percent;
  // Why an established connection does not use swift, though both ends know it, and when it is
  // tried again. Also part of `info`.
  std::string fallback;
  // Pending, but no problem: the peer is reached over another connection's TCP fallback.
  bool spare = false;
};

// "10.0.0.2:6783", or the name of a target that does not resolve.
std::string address_text(const gossip::LinkStatus& link);

LinkText describe(const Snapshot& snapshot, const gossip::LinkStatus& link);

// Empty if neither the mesh nor the address ring knows the peer.
std::string nickname_of(const Snapshot& snapshot, PeerName peer);
std::map<PeerName, std::string> nicknames_by_peer(const gossip::MeshStatus& mesh);

}  // namespace weft::daemon
