// SPDX-License-Identifier: Apache-2.0
// The part of Peer that connects NameNews to the mesh node.
#include <utility>

#include "base/ensure.h"
#include "router/peer/peer.h"

namespace weft::peer {
namespace {

constexpr auto kNames = gossip::Channel::nameserver;

}  // namespace

Result<> Peer::add_name(TimePoint now, const std::string& container, const IpAddr& address,
                        const std::string& name, PeerEffects& out) {
  ensure(name_news_.has_value(), "a name while names are off");
  auto changed = name_news_->add(container, address, name, holder());
  if (!changed) return changed.error();
  // Only the new entry can change.
  if (denied_.contains(address.last_32_bits())) changed = name_news_->withhold_own(now, denied_);
  MeshTurn turn{*this, now, out};
  tell_own_names(now, *changed, turn.raised, out);
  return {};
}

void Peer::remove_names(TimePoint now, const dns::Selection& which, PeerEffects& out) {
  ensure(name_news_.has_value(), "a name while names are off");
  MeshTurn turn{*this, now, out};
  tell_own_names(now, name_news_->remove(now, which), turn.raised, out);
}

void Peer::set_clock(TimePoint now, WallOffset wall, PeerEffects& out) {
  if (!name_news_) return;
  if (auto names = name_news_->set_clock(now, wall)) {
    on_mesh(now, out, &gossip::Node::broadcast_message, kNames, node_.name(), std::move(*names));
  }
  if (!reconciles(kNames)) return;
  // Names that were ignored because of the clock are worth fetching again.
  MeshTurn turn{*this, now, out};
  Reconciler& reconciler = reconcilers_.at(kNames);
  Reconciler::Effects effects;
  reconciler.on_mesh_change(now, effects);
  const std::uint64_t not_ours = ~name_news_->hash().value_or(0);
  for (const auto& [neighbor, comparison] : node_.comparisons(kNames)) {
    if (comparison == gossip::Comparison::parts)
      reconciler.on_difference(now, neighbor, not_ours, effects);
  }
  carry_reconciliation(now, kNames, effects, turn.raised);
}

void Peer::hear_of_names(TimePoint now, const gossip::ChannelMessage& message,
                         gossip::Effects& raised, PeerEffects& out) {
  const bool broadcast = message.delivery == gossip::Delivery::broadcast;
  if (!broadcast && message.delivery != gossip::Delivery::gossip) return;
  // What gossip has brought is news to everybody: it goes along our own tree.
  pass_on_names(now, broadcast ? message.source : node_.name(),
                name_news_->on_message(now, message.source, message.payload, known_peers()), raised,
                out);
}

// If every host broadcast what it has fetched, each would receive it from all the others. So only
// neighbors that cannot fetch are sent it.
void Peer::take_names_page(TimePoint now, PeerName from, ByteView page, gossip::Effects& raised,
                           PeerEffects& out) {
  NameNews::Heard heard = name_news_->on_page(now, from, page, known_peers());
  NameNews::Entries fetched = std::exchange(heard.foreign, {});
  if (!fetched.empty() && has_older_neighbor(kNames)) {
    const gossip::Datum datum{.messages = {name_news_->message(now, std::move(fetched))}};
    for (const auto& [neighbor, comparison] : node_.comparisons(kNames)) {
      if (comparison == gossip::Comparison::parts) continue;
      node_.broadcast_through(now, kNames, neighbor, datum, raised);
    }
  }
  pass_on_names(now, node_.name(), std::move(heard), raised, out);
}

void Peer::pass_on_names(TimePoint now, PeerName origin, NameNews::Heard heard,
                         gossip::Effects& raised, PeerEffects& out) {
  if (!heard.foreign.empty()) {
    node_.broadcast_message(now, kNames, origin, name_news_->message(now, std::move(heard.foreign)),
                            raised);
  }
  if (heard.compare) compare_with_neighbors(now, kNames, raised);
  tell_own_names(now, heard.own, raised, out);
}

void Peer::tell_own_names(TimePoint now, const NameNews::Entries& changed, gossip::Effects& raised,
                          PeerEffects& out) {
  for (const dns::Entry& entry : changed)
    out.store.emplace_back(StoreName{entry, holder()(entry.address.last_32_bits())});
  if (auto message = name_news_->publish(now, changed)) {
    node_.broadcast_message(now, kNames, node_.name(), std::move(*message), raised);
  }
}

void Peer::on_names_deadline(TimePoint now, PeerEffects& out) {
  MeshTurn turn{*this, now, out};
  NameNews::Due due = name_news_->on_deadline(now);
  if (due.broadcast) {
    node_.broadcast_message(now, kNames, node_.name(), std::move(*due.broadcast), turn.raised);
  }
  if (!due.compare) return;
  for (const auto& [neighbor, comparison] : node_.comparisons(kNames)) {
    if (comparison == gossip::Comparison::parts) node_.compare(now, kNames, neighbor, turn.raised);
  }
}

}  // namespace weft::peer
