// SPDX-License-Identifier: Apache-2.0
// The part of Peer that connects ConfigNews to the mesh node.
#include <utility>

#include "router/peer/peer.h"

namespace weft::peer {

Result<> Peer::offer_document(TimePoint now, const trust::ConfigDocument& document,
                              PeerEffects& out) {
  ConfigNews::Effects news;
  const Result<> taken = config_news_.offer(document, news);
  MeshTurn turn{*this, now, out};
  carry_config(now, node_.name(), std::move(news), turn.raised, out);
  return taken;
}

Result<> Peer::set_report_field(TimePoint now, std::uint8_t tag, std::optional<Bytes> value) {
  return config_news_.set_field(now, tag, std::move(value));
}

void Peer::hear_of_config(TimePoint now, const gossip::ChannelMessage& message,
                          gossip::Effects& raised, PeerEffects& out) {
  if (message.delivery == gossip::Delivery::unicast)
    return hear_of_lease(now, message, raised, out);
  ConfigNews::Effects news;
  if (message.delivery == gossip::Delivery::broadcast) {
    config_news_.on_broadcast(now, message.payload, news);
  } else if (message.delivery == gossip::Delivery::gossip) {
    config_news_.on_gossip(now, message.payload, news);
  }
  carry_config(now, message.source, std::move(news), raised, out);
}

void Peer::take_config_page(TimePoint now, ByteView page, gossip::Effects& raised,
                            PeerEffects& out) {
  ConfigNews::Effects news;
  config_news_.on_page(now, page, news);
  carry_config(now, node_.name(), std::move(news), raised, out);
}

void Peer::review_config(TimePoint now, gossip::Effects& raised, PeerEffects& out,
                         std::optional<PeerName> met) {
  config_revision_ = node_.topology().revision();
  ConfigNews::Effects news;
  auto changed = node_.topology().identities_changed_since(config_identity_revision_);
  config_identity_revision_ = node_.topology().identity_revision();
  if (changed && met) changed->insert(*met);
  if (changed && changed->empty()) {
    config_news_.on_connections_change(now);
  } else {
    config_news_.on_mesh_change(now, news, changed);
  }
  carry_config(now, node_.name(), std::move(news), raised, out);
  review_postponed(now, gossip::Channel::config, raised);
}

void Peer::on_config_deadline(TimePoint now, PeerEffects& out) {
  ConfigNews::Effects news;
  config_news_.on_deadline(now, news);
  MeshTurn turn{*this, now, out};
  carry_config(now, node_.name(), std::move(news), turn.raised, out);
}

void Peer::carry_config(TimePoint now, PeerName origin, ConfigNews::Effects news,
                        gossip::Effects& raised, PeerEffects& out) {
  constexpr auto kChannel = gossip::Channel::config;
  for (StoreConfig& stored : news.store)
    out.store.emplace_back(std::move(stored));
  if (news.changed) out.config_news = true;
  if (!news.relay.empty()) {
    node_.broadcast_message(now, kChannel, origin, std::move(news.relay), raised);
  }
  if (!news.broadcast.empty()) {
    node_.broadcast_message(now, kChannel, node_.name(), std::move(news.broadcast), raised);
  }
  for (const PeerName relay : news.state_through) {
    auto state = config_news_.state_behind(relay);
    if (!state) continue;
    gossip::Datum datum;
    datum.messages.push_back(std::move(*state));
    node_.broadcast_through(now, kChannel, relay, datum, raised);
  }
  if (news.compare) compare_with_neighbors(now, kChannel, raised);
}

}  // namespace weft::peer
