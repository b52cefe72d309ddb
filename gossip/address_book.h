// SPDX-License-Identifier: Apache-2.0
// The last address of each peer that this host had a working connection with. It is stored, and
// dialed when nobody leads to that peer, so that a mesh does not depend on the hosts that were
// named at its start. docs/wire/gossip.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "gossip/link_id.h"

namespace weft::gossip {

using PeerAddresses = std::map<PeerName, Endpoint>;
// By the target as the operator gave it, and by its address, because a name may have several.
using PeersByTarget = std::map<std::pair<std::string, IpAddr>, PeerName>;

// The other addresses of peers, which are stored with the address book.
struct OtherAddresses {
  PeerAddresses outside{};  // see AddressBook::public_addresses()
  PeersByTarget targets{};
  friend bool operator==(const OtherAddresses&, const OtherAddresses&) = default;
};

// More than the default connection limit.
inline constexpr std::size_t kAddressBookMax = 256;
// Each refused attempt shows in the other host's status. A host that is given the right password
// restarts, and then dials us.
inline constexpr unsigned kRefusalsMax = 3;

class AddressBook {
 public:
  void restore(PeerAddresses stored, PeerAddresses outside = {});

  struct Neighbor {
    PeerName peer;
    Endpoint at;          // where it listens
    bool dialed = false;  // else the port is a guess
  };
  // A connection carries frames. `table` has all connections.
  void on_established(const Neighbor& neighbor, const std::map<PeerName, LinkId>& table);
  // We dialed `at`, and `peer` answered: nobody else is there any more.
  void on_answer(PeerName peer, Endpoint at);
  // We dialed `at`, and a daemon there answered, but no connection came of it.
  void on_refused(Endpoint at);

  // The peer's entry is `inside`, and its connection has moved there from `outside`. That is kept
  // as long as the entry.
  void set_public_address(PeerName peer, const IpAddr& inside, Endpoint outside);
  void forget_public_address(PeerName peer) { revision_ += outside_.erase(peer); }
  std::optional<Endpoint> public_address(PeerName peer, const IpAddr& inside) const;
  const PeerAddresses& public_addresses() const { return outside_; }

  void forget(PeerName peer);
  void forget(Endpoint at);
  void clear();

  const PeerAddresses& entries() const { return entries_; }
  bool has(PeerName peer, Endpoint at) const;
  bool has(Endpoint at) const;
  // Whether the host at this address has refused us too often in this run.
  bool refuses(Endpoint at) const;
  // Grows with every change of entries(), public_addresses() or refuses().
  std::uint64_t revision() const { return revision_; }

 private:
  template <class Matches>
  void erase(Matches matches);

  PeerAddresses entries_;
  PeerAddresses outside_;
  std::map<Endpoint, unsigned> refusals_;  // in a row; only of IP addresses in entries_
  std::uint64_t revision_ = 0;
};

}  // namespace weft::gossip
