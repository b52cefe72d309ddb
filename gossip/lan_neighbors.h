// SPDX-License-Identifier: Apache-2.0
// The private addresses of peers that seem to share a LAN with this host. Gossip reports only
// their public ones. Sites reuse private subnets, so an address is a guess until its peer answers.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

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
  using Reported = std::map<PeerName, LanNeighbor>;

  void assign(Reported reported);
  // A daemon answered at the address, but no working connection came of it.
  void on_unusable(Endpoint at);

  // What to dial first, for a peer without a connection.
  std::optional<Endpoint> address_of(PeerName peer, const AddressBook& book) const;
  // What to dial in order to replace the peer's connection, which leads to `remote`.
  std::optional<Endpoint> shortcut(PeerName peer, const IpAddr& remote,
                                   const AddressBook& book) const;
  // Whether a connection to `remote` stays in the LAN.
  bool is_near(PeerName peer, const IpAddr& remote) const;
  // Whether only the subnet suggests that the address leads to a peer.
  bool is_guess(Endpoint at) const;

  // A connection with that run of the peer has come about at a public address.
  void on_public_link(PeerName peer, PeerUid run, Endpoint at);
  std::optional<Endpoint> public_address(PeerName peer, PeerUid run) const;

 private:
  Reported reported_;
  std::map<PeerName, std::pair<PeerUid, Endpoint>> public_;
  std::set<PeerName> unusable_;  // until the peer reports other addresses
};

}  // namespace weft::gossip
