// SPDX-License-Identifier: Apache-2.0
// Which peer has last answered at each of the operator's targets. It is stored, so that after a
// restart a dead target is still known to be only one of a connected peer's addresses.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "gossip/address_book.h"

namespace weft::gossip {

class Connector;

class TargetPeers {
 public:
  // `connector` has the targets, and outlives this.
  explicit TargetPeers(const Connector& connector) : connector_(connector) {}

  void restore(PeersByTarget stored);
  // We dialed `at`, which need not be a target, and `peer` introduced itself.
  void on_answer(Endpoint at, PeerName peer);
  // Call it when targets were removed, or a name was looked up.
  void prune();

  // Those at `address`, or at any of the target's addresses if its name does not resolve.
  std::vector<PeerName> peers_at(const std::string& target, const IpAddr& address) const;
  std::vector<Endpoint> addresses_of(PeerName peer) const;
  const PeersByTarget& entries() const { return entries_; }
  // Grows with every change of entries().
  std::uint64_t revision() const { return revision_; }

 private:
  const Connector& connector_;
  PeersByTarget entries_;
  std::uint64_t revision_ = 0;
};

}  // namespace weft::gossip
