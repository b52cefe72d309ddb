// SPDX-License-Identifier: Apache-2.0
// The part of Peer that keeps the nicknames of peers that own addresses. The mesh forgets a peer
// that is away, and the allocator hears a nickname only with a change of the ring.
#include "router/peer/peer.h"

namespace weft::peer {

void Peer::keep_nicknames(PeerEffects& out) {
  if (!allocator_ || !allocator_->has_ring()) return;
  ipam::Nicknames owners;
  ipam::Nicknames news;  // to the allocator
  for (const ipam::RingEntryStatus& entry : allocator_->status().entries) {
    if (entry.peer == node_.name()) continue;
    const auto* known = node_.topology().find(entry.peer);
    std::string nickname = known != nullptr ? known->nickname : "";
    if (nickname.empty()) nickname = entry.nickname;
    if (const auto stored = nicknames_.find(entry.peer);
        nickname.empty() && stored != nicknames_.end()) {
      nickname = stored->second;
    }
    if (nickname.empty()) continue;
    if (nickname != entry.nickname) news[entry.peer] = nickname;
    owners[entry.peer] = std::move(nickname);
  }
  allocator_->update_nicknames(news);
  if (owners == nicknames_) return;
  for (const auto& [peer, nickname] : nicknames_) {
    if (!owners.contains(peer)) node_.forget_address_of(peer);
  }
  store_address_book(out);
  nicknames_ = std::move(owners);
  out.store.emplace_back(StoreNicknames{nicknames_});
}

}  // namespace weft::peer
