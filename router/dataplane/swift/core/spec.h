// SPDX-License-Identifier: Apache-2.0
// The desired state of the packet workers: tunnels with their keys, and routes. The control thread
// makes an immutable Spec whenever something changes; each worker's Forwarder reconciles itself
// with it. Level-triggered: a Spec says how things shall be, never what happened.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "crypto/packet_aead.h"
#include "crypto/secret.h"
#include "gossip/link_id.h"
#include "router/dataplane/forwarding/address_owners.h"
#include "router/dataplane/forwarding/flood_log.h"
#include "router/dataplane/forwarding/forward_table.h"
#include "router/dataplane/forwarding/source_check.h"

namespace weft::swift {

// The keys of one epoch of one tunnel, both directions. Wiped with the last reference.
struct EpochKeys {
  // Never used a second time for the same TunnelSpec::index.
  std::uint32_t epoch = 0;
  crypto::AeadChoice aead;  // the cipher both agreed on, by our provider
  crypto::Secret<32> send_key;
  crypto::Secret<32> receive_key;
  // The first bytes of every nonce of that direction, before the stream is mixed in.
  std::array<Byte, 4> send_salt{};
  std::array<Byte, 4> receive_salt{};
};

struct TunnelSpec {
  gossip::LinkId link;
  PeerName peer;
  std::uint32_t index = 0;       // chosen by us, random: the peer writes it in datagrams to us
  std::uint32_t peer_index = 0;  // chosen by the peer: we write it
  Endpoint remote;               // port 0: not known yet, nothing can be sent
  IpAddr local;
  int path_mtu = 1500;  // the largest outer IP packet, in bytes
  // An encrypted tunnel never sends nor accepts a plain datagram, keys or no keys.
  bool encrypted = true;
  // Accepted for receiving, newest last. Empty for a plain tunnel.
  std::vector<std::shared_ptr<const EpochKeys>> epochs;
  // One of `epochs`; none: nothing can be sent yet. Meaningless for a plain tunnel.
  std::optional<std::uint32_t> send_epoch;
  // The overlay switch chose swift. Otherwise only probes flow.
  bool carries_frames = false;
  // All streams leave from the port that we receive on, because the path shows a NAT.
  bool one_source_port = false;
  // The peer advertises `flood1`. Others drop a payload that has a flood mark.
  bool marks_floods = false;
  bool no_batches = false;      // the path loses GSO batches
  bool on_second_port = false;  // the port of direct paths stands in for the one that we receive on
};

struct Spec {
  // Grows with every Spec, so that a worker can report which one it uses.
  std::uint64_t version = 0;
  std::vector<TunnelSpec> tunnels;
  overlay::ForwardTable routes;
  // Keys with hosts behind relays; of each, `carries_frames` marks those to seal with. If there is
  // a direct path, `remote` is its other end.
  std::vector<TunnelSpec> pairs;
  // Destinations behind relays for which frames must be sealed, sorted.
  std::vector<PeerName> sealed;
  bool private_unicast = false;  // see Forwarding::keep_unicast_private
  // Neighbours to which the kernel floods the frames of our bridge, sorted: workers must skip them.
  std::vector<PeerName> kernel_hops;
  std::shared_ptr<const overlay::SourceCheck> sources;   // null: no access rules are enforced
  std::shared_ptr<const overlay::AddressOwners> owners;  // null: all ARP requests are flooded
  // The only part that workers write to. Null: each thread keeps its own.
  std::shared_ptr<overlay::FloodLogs> flood_logs;
};

}  // namespace weft::swift
