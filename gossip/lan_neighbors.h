// SPDX-License-Identifier: Apache-2.0
// The private addresses of peers that seem to share a LAN with this host. Gossip reports only
// their public ones. Sites reuse private subnets, so an address is a guess until its peer answers.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "gossip/address_book.h"

namespace weft::gossip {

struct LanNeighbor {
  IpAddr outside;  // its public address
  Endpoint inside;
  bool same_nat = false;  // that is also our public address, so it may lead nowhere
  friend bool operator==(const LanNeighbor&, const LanNeighbor&) = default;
};

class LanNeighbors {
 public:
  using Reported = std::map<PeerName, std::vector<LanNeighbor>>;

  void assign(Reported reported);
  // A daemon answered at the address, but no working connection came of it.
  void on_unusable(Endpoint at);

  // The addresses of the peer that are worth a dial.
  std::vector<LanNeighbor> candidates(PeerName peer, const AddressBook& book) const;
  // Whether a connection to `remote` stays in the LAN.
  bool is_near(PeerName peer, const IpAddr& remote) const;
  // Whether only the subnet suggests that the address leads to a peer.
  bool is_guess(Endpoint at) const;

  // That run of the peer was seen at a public address. The run is unknown if it only reports it.
  void on_public_link(PeerName peer, PeerUid run, Endpoint at);
  std::optional<Endpoint> public_address(PeerName peer, PeerUid run) const;
  // Any run of the peer had a link at a public address, of either family.
  void note_met_publicly(PeerName peer);
  bool was_met_publicly(PeerName peer) const { return met_publicly_.contains(peer); }
  // Of any run, for when the private network fails.
  std::optional<Endpoint> last_public_address(PeerName peer) const;
  // Those that the peer reports for this private address, unless they are also ours. IPv4 is first.
  std::vector<Endpoint> public_addresses(PeerName peer, const IpAddr& inside) const;
  // Whether these are the private and the public address of the peer, in either order.
  bool is_one_host(PeerName peer, const IpAddr& one, const IpAddr& other) const;

 private:
  std::span<const LanNeighbor> reported_by(PeerName peer) const;

  Reported reported_;
  std::map<PeerName, std::pair<PeerUid, Endpoint>> public_;
  std::set<PeerName> met_publicly_;
  std::set<std::pair<PeerName, Endpoint>> unusable_;  // until the peer reports other addresses
};

}  // namespace weft::gossip
