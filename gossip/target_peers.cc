// SPDX-License-Identifier: Apache-2.0
#include "gossip/target_peers.h"

#include <algorithm>
#include <utility>

#include "gossip/connector.h"

namespace weft::gossip {

void TargetPeers::restore(PeersByTarget stored) {
  entries_ = std::move(stored);
  ++revision_;
  prune();
}

void TargetPeers::on_answer(Endpoint at, PeerName peer) {
  std::string target = connector_.target_text(at);
  if (target.empty()) return;
  if (std::exchange(entries_[{std::move(target), at.ip}], peer) != peer) ++revision_;
}

void TargetPeers::prune() {
  revision_ += std::erase_if(entries_, [this](const auto& entry) {
    const auto* addresses = connector_.addresses_of(entry.first.first);
    if (addresses == nullptr) return true;
    return !addresses->empty() &&
           std::ranges::count(*addresses, entry.first.second, &Endpoint::ip) == 0;
  });
}

std::vector<PeerName> TargetPeers::peers_at(const std::string& target,
                                            const IpAddr& address) const {
  std::vector<PeerName> out;
  for (const auto& [where, peer] : entries_) {
    if (where.first == target && (address.any() || where.second == address)) out.push_back(peer);
  }
  return out;
}

std::vector<Endpoint> TargetPeers::addresses_of(PeerName peer) const {
  std::vector<Endpoint> out;
  for (const auto& [where, answered] : entries_) {
    const auto* addresses = answered == peer ? connector_.addresses_of(where.first) : nullptr;
    if (addresses == nullptr) continue;
    const auto found = std::ranges::find(*addresses, where.second, &Endpoint::ip);
    if (found != addresses->end()) out.push_back(*found);
  }
  return out;
}

}  // namespace weft::gossip
