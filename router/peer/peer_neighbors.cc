// SPDX-License-Identifier: Apache-2.0
// The part of Peer that keeps hosts in touch when their relay is gone.
#include <utility>

#include "gossip/trust/report_fields.h"
#include "router/peer/peer.h"

namespace weft::peer {

void Peer::find_lan_neighbors(TimePoint now, PeerEffects& out) {
  // The last addresses stay, because only hosts outside the LAN can tell them.
  if (LanAddresses own = own_lan_addresses(node_); !own.empty() && own != lan_addresses_) {
    lan_addresses_ = std::move(own);
    static_cast<void>(config_news_.set_field(now, trust::kLanTag, write(lan_addresses_)));
  }
  const std::uint64_t revision = config_news_.revision(trust::kLanTag);
  if (lan_addresses_.empty() || std::exchange(lan_revision_, revision) == revision) return;
  on_mesh(now, out, &gossip::Node::set_lan_addresses, lan_neighbors(lan_addresses_, config_news_));
}

void Peer::on_direct_path(TimePoint now, PeerName peer) {
  if (node_.knows(peer)) return;
  config_news_.retain(now, peer);
  if (name_news_) name_news_->retain(now, peer);
}

}  // namespace weft::peer
