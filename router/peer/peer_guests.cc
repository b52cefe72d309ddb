// SPDX-License-Identifier: Apache-2.0
// The part of Peer that connects the roster and the leases to the mesh node and the allocator.
#include <set>
#include <utility>

#include "router/peer/peer.h"

namespace weft::peer {

// A roster arrives on the channel "weft-config", or among the credentials of a new link.
void Peer::follow_guests(TimePoint now, gossip::Effects& raised, PeerEffects& out) {
  const trust::Guests& guests = node_.members().guests();
  if (guests_revision_ != guests.revision()) {
    ConfigNews::Effects news;
    if (config_news_.offer(guests.document(), news)) {
      news.broadcast.clear();  // the neighbors fetch it
      carry_config(now, node_.name(), std::move(news), raised, out);
    }
  }
  const trust::ConfigDocument* held = config_news_.document(trust::ConfigKind::roster);
  if (held != nullptr && std::exchange(roster_signature_, held->signature) != held->signature) {
    node_.set_roster(now, *held, raised);
    out.config_news = true;
  }
  if (std::exchange(guests_revision_, guests.revision()) == guests.revision()) return;
  const auto key = node_.host_key();
  leases_.on_guests_change(now, key && node_.members().on_member_list(node_.name(), *key));
  out.config_news = true;
}

void Peer::hear_of_lease(TimePoint now, const gossip::ChannelMessage& message,
                         gossip::Effects& raised, PeerEffects& out) {
  const auto told = parse_lease_message(message.payload);
  if (!told) return;
  const bool had_lapsed = leases_.has_lapsed(now);
  Leases::Effects effects;
  leases_.on_message(now, message.source, *told, effects);
  carry_leases(now, effects, raised);
  if (had_lapsed != leases_.has_lapsed(now)) out.config_news = true;
}

void Peer::on_lease_deadline(TimePoint now, PeerEffects& out) {
  const auto due = leases_.next_deadline();
  if (!due || *due > now) return;
  MeshTurn turn{*this, now, out};
  Leases::Effects effects;
  leases_.on_deadline(now, effects);
  const trust::Knowledge known = node_.members().knowledge();
  const trust::Guests& guests = node_.members().guests();
  for (const auto& [name, entry] : guests.roster().hosts) {
    if (guests.overtaken(known, name) != nullptr) effects.expire.push_back(name);
  }
  carry_leases(now, effects, turn.raised);
  if (!allocator_ || muted_ || node_.refused()) return;
  // A permanent host may have been given the name since.
  std::set<PeerName> expired;
  for (const ipam::RingEntry& entry : allocator_->ring_data().entries) {
    if (!leases_.may_reclaim(now, entry.peer)) continue;
    const auto met = known.met.find(entry.peer);
    if ((met == known.met.end() || trust::has_ended(known, entry.peer, met->second.key)) &&
        !known.document.member_list.contains(entry.peer)) {
      expired.insert(entry.peer);
    }
  }
  ipam::Effects asked;
  for (const PeerName holder : expired)
    allocator_->on_request(now, {}, ipam::TakeOver{.peer = holder.text()}, asked);
  std::erase_if(asked, [](const ipam::Effect& effect) {
    return std::holds_alternative<ipam::effect::Reply>(effect) &&
           std::get<ipam::effect::Reply>(effect).id == ipam::RequestId{};
  });
  carry(now, asked, turn.raised, out);
}

void Peer::carry_leases(TimePoint now, const Leases::Effects& effects, gossip::Effects& raised) {
  for (const auto& [to, message] : effects.send)
    static_cast<void>(node_.unicast(now, gossip::Channel::config, to, write(message), raised));
  for (const PeerName holder : effects.expire)
    node_.expire(now, holder, raised);
}

}  // namespace weft::peer
