// SPDX-License-Identifier: Apache-2.0
// Topology gossip: repeated {peerSummary, []connectionSummary} in one gob stream.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "crypto/signature.h"
#include "gossip/remote_address.h"

namespace weft::gossip {

struct ConnectionRecord {
  PeerName peer;
  RemoteAddress remote_address;  // as the reporting peer sees it
  bool outbound = false;
  bool established = false;
  friend bool operator==(const ConnectionRecord&, const ConnectionRecord&) = default;
};

// What a host that signs its records says of itself.
struct Signer {
  // It can agree on keys with a host behind a relay (router/dataplane/swift/core/nat/pairs.h).
  static constexpr std::uint8_t kPairs = 1;
  // With such a host it can find a direct path beside the relays (hole_punch.h there).
  static constexpr std::uint8_t kDirectPaths = 2;
  // It answers ping frames (router/dataplane/forwarding/ping_frame.h).
  static constexpr std::uint8_t kPing = 4;
  // It reads the channel "weft-config" (router/peer/config_news.h).
  static constexpr std::uint8_t kConfig = 8;
  // It keeps other hosts' keys when their records lose the signature (pairing_hosts.h).
  static constexpr std::uint8_t kRemembersKeys = 16;

  crypto::HostKey key{};
  std::uint8_t abilities = 0;
  friend bool operator==(const Signer&, const Signer&) = default;
};

struct PeerRecord {
  PeerName name;
  std::string nickname;
  PeerUid uid;
  std::uint64_t version = 0;
  std::optional<ShortId> short_id;
  std::vector<ConnectionRecord> connections;
  // Set once the host has signed a record in this run of its; then a newer one may come without a
  // signature, through Weave.
  std::optional<Signer> signer{};
  std::optional<crypto::Signature> signature{};  // of this version; see signed_record.h
  friend bool operator==(const PeerRecord&, const PeerRecord&) = default;
};

// Decodes everything or nothing. Limits: kPeersMax peers, kConnectionsMax connections in all,
// nicknames and addresses of at most kTextMax bytes.
inline constexpr std::size_t kPeersMax = 20'000;
inline constexpr std::size_t kConnectionsMax = 1'000'000;
inline constexpr std::size_t kTextMax = 1'024;

// A short ID of more than 12 bits counts as none: Weave's topology carries 16 unchecked, and a
// record that other peers relay must not cost us the link.
Result<std::vector<PeerRecord>> parse_topology(ByteView in);
Bytes write_topology(const std::vector<PeerRecord>& peers);

}  // namespace weft::gossip
