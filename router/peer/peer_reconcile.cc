// SPDX-License-Identifier: Apache-2.0
// The part of Peer that connects the reconcilers of names and of signed configuration to the mesh
// node.
#include <algorithm>
#include <utility>

#include "base/mix.h"
#include "router/peer/peer.h"

namespace weft::peer {

bool Peer::reconciles(gossip::Channel channel) const {
  return reconciliation_ && reconcilers_.contains(channel);
}

bool Peer::has_older_neighbor(gossip::Channel channel) const {
  return std::ranges::any_of(node_.comparisons(channel), [](const auto& entry) {
    return entry.second != gossip::Comparison::parts;
  });
}

void Peer::reconcile(TimePoint now, const gossip::ChannelMessage& message, gossip::Effects& raised,
                     PeerEffects& out) {
  Reconciler& reconciler = reconcilers_.at(message.channel);
  Reconciler::Effects effects;
  if (message.delivery == gossip::Delivery::comparison) {
    reconciler.on_difference(now, message.source, message.hash, effects);
  } else if (message.delivery == gossip::Delivery::older_comparison) {
    reconciler.compare_with_older(now, message.source, node_.topology().self().connections.size());
  } else {
    const auto parsed = parse_reconcile_message(message.payload);
    if (!parsed) {
      const std::string reason = "unreadable reconciliation message: " + to_string(parsed.error());
      return node_.on_channel_error(now, message.link, reason, raised);
    }
    const auto* page = std::get_if<PartsPage>(&parsed->body);
    if (page != nullptr && message.channel == gossip::Channel::config) {
      take_config_page(now, page->message, raised, out);
    } else if (page != nullptr) {
      take_names_page(now, message.source, page->message, raised, out);
    }
    reconciler.on_message(now, message.source, *parsed, effects);
  }
  carry_reconciliation(now, message.channel, effects, raised);
}

void Peer::review_postponed(TimePoint now, gossip::Channel channel, gossip::Effects& raised) {
  Reconciler::Effects effects;
  reconcilers_.at(channel).on_mesh_change(now, effects);
  carry_reconciliation(now, channel, effects, raised);
}

void Peer::stop_reconciling_with(TimePoint now, PeerName neighbor, gossip::Effects& raised) {
  for (auto& [channel, reconciler] : reconcilers_) {
    Reconciler::Effects effects;
    reconciler.on_neighbor_gone(now, neighbor, effects);
    carry_reconciliation(now, channel, effects, raised);
  }
}

void Peer::on_reconcile_deadline(TimePoint now, PeerEffects& out) {
  MeshTurn turn{*this, now, out};
  for (auto& [channel, reconciler] : reconcilers_) {
    Reconciler::Effects effects;
    reconciler.on_deadline(now, effects);
    carry_reconciliation(now, channel, effects, turn.raised);
  }
}

void Peer::compare_with_neighbors(TimePoint now, gossip::Channel channel, gossip::Effects& raised) {
  const auto comparisons = node_.comparisons(channel);
  // Each change of the topology makes every host compare. The spanning tree reaches all of them,
  // and about one more neighbor bypasses a host in the tree that is stalled or too old.
  constexpr std::size_t kAllComparedMax = 32;  // hosts
  const auto is_skipped = [&](PeerName neighbor) {
    const auto draw =
        mix(mix(node_.topology().revision() ^ node_.name().value()) ^ neighbor.value());
    return node_.topology().peers().size() > kAllComparedMax && draw % comparisons.size() != 0 &&
           !std::ranges::binary_search(node_.routes().tree_neighbours(), neighbor);
  };
  for (const auto& [neighbor, comparison] : comparisons) {
    if (comparison == gossip::Comparison::parts && is_skipped(neighbor)) continue;
    if (comparison == gossip::Comparison::hash && reconciles(channel)) {
      reconcilers_.at(channel).compare_with_older(now, neighbor, comparisons.size());
    } else {
      node_.compare(now, channel, neighbor, raised);
    }
  }
}

void Peer::carry_reconciliation(TimePoint now, gossip::Channel channel,
                                Reconciler::Effects& effects, gossip::Effects& raised) {
  for (auto& [neighbor, message] : effects.messages)
    node_.tell_owner(now, channel, neighbor, std::move(message), raised);
  for (const PeerName neighbor : effects.compare)
    node_.compare(now, channel, neighbor, raised);
}

}  // namespace weft::peer
