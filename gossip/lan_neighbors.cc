// SPDX-License-Identifier: Apache-2.0
#include "gossip/lan_neighbors.h"

#include <algorithm>
#include <utility>

#include "base/private_address.h"

namespace weft::gossip {

void LanNeighbors::assign(Reported reported) {
  std::erase_if(unusable_, [&](const auto& entry) {
    // The report is missing for a moment if the failed connection was the only one.
    const auto report = reported.find(entry.first);
    if (report == reported.end()) return !public_.contains(entry.first);
    return std::ranges::count(report->second, entry.second, &LanNeighbor::inside) == 0;
  });
  reported_ = std::move(reported);
  for (const auto& [peer, all] : reported_) {
    if (all.empty() || all.front().same_nat || public_.contains(peer)) continue;
    on_public_link(peer, PeerUid(), {all.front().outside, all.front().inside.port});
  }
}

std::span<const LanNeighbor> LanNeighbors::reported_by(PeerName peer) const {
  const auto found = reported_.find(peer);
  return found == reported_.end() ? std::span<const LanNeighbor>() : found->second;
}

void LanNeighbors::on_unusable(Endpoint at) {
  for (const auto& [peer, all] : reported_) {
    if (std::ranges::count(all, at, &LanNeighbor::inside) != 0) unusable_.emplace(peer, at);
  }
}

std::vector<LanNeighbor> LanNeighbors::candidates(PeerName peer, const AddressBook& book) const {
  std::vector<LanNeighbor> out;
  for (const LanNeighbor& one : reported_by(peer)) {
    // If another member has the address here, the peer is at another site with the same subnet.
    const bool taken = book.has(one.inside) && !book.has(peer, one.inside);
    if (one.same_nat || (!taken && !unusable_.contains({peer, one.inside}))) out.push_back(one);
  }
  return out;
}

bool LanNeighbors::is_near(PeerName peer, const IpAddr& remote) const {
  return std::ranges::any_of(reported_by(peer), [&](const LanNeighbor& one) {
    return one.inside.ip == remote && !unusable_.contains({peer, one.inside});
  });
}

bool LanNeighbors::is_guess(Endpoint at) const {
  const auto guesses_it = [&](const LanNeighbor& one) {
    return one.inside == at && !one.same_nat;
  };
  return std::ranges::any_of(
      reported_, [&](const auto& entry) { return std::ranges::any_of(entry.second, guesses_it); });
}

void LanNeighbors::on_public_link(PeerName peer, PeerUid run, Endpoint at) {
  if (public_.size() == kAddressBookMax && !public_.contains(peer)) public_.erase(public_.begin());
  public_[peer] = {run, at};
  if (run != PeerUid()) note_met_publicly(peer);
}

void LanNeighbors::note_met_publicly(PeerName peer) {
  if (met_publicly_.size() == kAddressBookMax && !met_publicly_.contains(peer))
    met_publicly_.erase(met_publicly_.begin());
  met_publicly_.insert(peer);
}

std::optional<Endpoint> LanNeighbors::public_address(PeerName peer, PeerUid run) const {
  const auto found = public_.find(peer);
  if (found == public_.end() || found->second.first != run) return std::nullopt;
  return found->second.second;
}

std::optional<Endpoint> LanNeighbors::last_public_address(PeerName peer) const {
  const auto found = public_.find(peer);
  return found == public_.end() ? std::nullopt : std::optional(found->second.second);
}

std::vector<Endpoint> LanNeighbors::public_addresses(PeerName peer, const IpAddr& inside) const {
  std::vector<Endpoint> out;
  for (const LanNeighbor& one : reported_by(peer)) {
    if (one.inside.ip == inside && !one.same_nat && !is_private_address(one.outside))
      out.push_back({one.outside, one.inside.port});
  }
  std::stable_partition(out.begin(), out.end(), [](Endpoint at) { return at.ip.is_ipv4(); });
  return out;
}

bool LanNeighbors::is_one_host(PeerName peer, const IpAddr& one, const IpAddr& other) const {
  return std::ranges::any_of(reported_by(peer), [&](const LanNeighbor& neighbor) {
    return std::minmax(one, other) == std::minmax(neighbor.outside, neighbor.inside.ip);
  });
}

}  // namespace weft::gossip
