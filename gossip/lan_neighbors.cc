// SPDX-License-Identifier: Apache-2.0
#include "gossip/lan_neighbors.h"

#include <algorithm>
#include <utility>

namespace weft::gossip {

void LanNeighbors::assign(Reported reported) {
  std::erase_if(unusable_, [&](PeerName peer) {
    return !reported.contains(peer) || reported.at(peer) != reported_.at(peer);
  });
  reported_ = std::move(reported);
}

void LanNeighbors::on_unusable(Endpoint at) {
  for (const auto& [peer, neighbor] : reported_) {
    if (neighbor.inside == at) unusable_.insert(peer);
  }
}

std::optional<Endpoint> LanNeighbors::address_of(PeerName peer, const AddressBook& book) const {
  const auto found = reported_.find(peer);
  if (found == reported_.end()) return std::nullopt;
  const LanNeighbor& neighbor = found->second;
  if (neighbor.same_nat) return neighbor.inside;
  // If another member has the address here, the peer is at another site with the same subnet.
  const bool taken = book.has(neighbor.inside) && !book.has(peer, neighbor.inside);
  if (taken || unusable_.contains(peer)) return std::nullopt;
  return neighbor.inside;
}

// A connection over a third address, such as a VPN's, is the operator's choice.
std::optional<Endpoint> LanNeighbors::shortcut(PeerName peer, const IpAddr& remote,
                                               const AddressBook& book) const {
  const auto found = reported_.find(peer);
  if (found == reported_.end() || found->second.outside != remote || unusable_.contains(peer))
    return std::nullopt;
  return address_of(peer, book);
}

bool LanNeighbors::is_near(PeerName peer, const IpAddr& remote) const {
  const auto found = reported_.find(peer);
  return found != reported_.end() && found->second.inside.ip == remote && !unusable_.contains(peer);
}

bool LanNeighbors::is_guess(Endpoint at) const {
  return std::ranges::any_of(reported_, [&](const auto& entry) {
    return entry.second.inside == at && !entry.second.same_nat;
  });
}

void LanNeighbors::on_public_link(PeerName peer, PeerUid run, Endpoint at) {
  if (public_.size() == kAddressBookMax && !public_.contains(peer)) public_.erase(public_.begin());
  public_[peer] = {run, at};
}

std::optional<Endpoint> LanNeighbors::public_address(PeerName peer, PeerUid run) const {
  const auto found = public_.find(peer);
  if (found == public_.end() || found->second.first != run) return std::nullopt;
  return found->second.second;
}

}  // namespace weft::gossip
