// SPDX-License-Identifier: Apache-2.0
// The part of Peer that keeps hosts in touch when their relay is gone.
#include <utility>

#include "gossip/trust/report_fields.h"
#include "router/peer/path_snapshot.h"
#include "router/peer/peer.h"

namespace weft::peer {

void Peer::find_lan_neighbors(TimePoint now, const LanSubnets& subnets, PeerEffects& out) {
  // The last addresses stay, because only hosts outside the LAN can tell them.
  if (LanAddresses own = own_lan_addresses(node_, subnets); !own.empty() && own != lan_addresses_) {
    lan_addresses_ = std::move(own);
    static_cast<void>(config_news_.set_field(now, trust::kLanTag, write(lan_addresses_)));
  }
  const std::uint64_t revision = config_news_.revision(trust::kLanTag);
  if (std::exchange(lan_revision_, revision) == revision && subnets == lan_subnets_) return;
  lan_subnets_ = subnets;
  on_mesh(now, out, &gossip::Node::set_lan_addresses,
          lan_neighbors(lan_addresses_, subnets, config_news_));
}

void Peer::on_direct_path(TimePoint now, PeerName peer) {
  if (node_.knows(peer)) return;
  config_news_.retain(now, peer);
  if (name_news_) name_news_->retain(now, peer);
  // Versions without this field would count our requests as malformed packets.
  const auto held = config_news_.reports().find(peer);
  if (node_.own_keys() != nullptr && held != config_news_.reports().end() &&
      held->second.report.fields.contains(trust::kRulesSyntaxTag)) {
    path_sync_.keep(now, peer);
  }
}

void Peer::on_path_message(TimePoint now, PeerName from, ByteView message, PeerEffects& out) {
  if (node_.knows(from)) return;
  path_sync_.on_message(
      now, from, message, [this](TimePoint at) { return own_snapshot(at); },
      [&](const PathSync::Snapshot& theirs) { return take_snapshot(now, from, theirs, out); },
      out.path_messages);
}

std::shared_ptr<const PathSync::Snapshot> Peer::own_snapshot(TimePoint now) {
  const std::pair hashes(config_news_.own_hash(),
                         name_news_ ? name_news_->table().hash_of(node_.name()) : 0);
  if (std::exchange(snapshot_hashes_, hashes) == hashes && snapshot_) return snapshot_;
  const PathState own{
      .config = config_news_.own_state(),
      .names = name_news_ ? name_news_->message(now, name_news_->table().own_entries()) : Bytes()};
  snapshot_ = std::make_shared<PathSync::Snapshot>(sign_snapshot(
      own, snapshot_ ? snapshot_->serial + 1 : 1, node_.topology().self().uid, *node_.own_keys()));
  return snapshot_;
}

// The host's last report has its key, and is dropped if the host is revoked.
bool Peer::take_snapshot(TimePoint now, PeerName from, const PathSync::Snapshot& snapshot,
                         PeerEffects& out) {
  const auto held = config_news_.reports().find(from);
  if (held == config_news_.reports().end()) return false;
  const auto theirs = open_snapshot(snapshot, held->second.report.uid, held->second.report.key);
  if (!theirs) return false;
  if (name_news_) name_news_->on_path_state(now, from, theirs->names);
  ConfigNews::Effects news;
  config_news_.on_path_state(now, from, theirs->config, news);
  MeshTurn turn{*this, now, out};
  carry_config(now, node_.name(), std::move(news), turn.raised, out);
  return true;
}

}  // namespace weft::peer
