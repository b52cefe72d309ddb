// SPDX-License-Identifier: Apache-2.0
// Messages of delta gossip: those about the topology go to its exchange, whose orders are carried
// out here; those about other channels are answered. docs/wire/gossip-delta.md.
#include <utility>

#include "base/overloaded.h"
#include "gossip/internal/node_limits.h"
#include "gossip/node.h"

namespace weft::gossip {

void Node::on_delta(PeerLink& link, ByteView body) {
  const auto message = parse_delta(body);
  if (!message) {
    return close_link(link.id,
                      {.reason = "unreadable delta gossip: " + to_string(message.error())});
  }
  // Drop requests if the link is congested: the next round repeats everything that is answered
  // here.
  const bool answerable = link.unsent <= kUnsentDropAt;
  if (!answerable && !std::holds_alternative<Records>(*message)) return;
  const PeerName from = link.theirs->name;
  std::visit(Overloaded{
                 [&](const Summary& told) { exchange_.on_summary(now_, from, told); },
                 [&](const Versions& told) { exchange_.on_versions(from, told); },
                 [&](const Wanted& told) { exchange_.on_wanted(from, told); },
                 [&](const Records& told) { on_records(link, told); },
                 [&](const ChannelSummary& told) { on_channel_summary(link, told); },
                 [&](const ChannelWanted& told) {
                   if (const auto channel = find_owned(channels_, told.channel))
                     outbox_.send_state(link, *channel);
                 },
                 [&](const OwnerMessage& told) { on_owner_message(link, told); },
             },
             *message);
  carry_out_topology();
}

void Node::carry_out_topology() {
  while (auto next = exchange_.next()) {
    if (const auto* tell = std::get_if<TopologyExchange::Tell>(&*next)) {
      outbox_.send_delta(*links_.find(tell->to), tell->message);
      continue;
    }
    const auto& gossip = std::get<TopologyExchange::Gossip>(*next);
    for (const LinkId id : gossip.to)
      outbox_.gossip(*links_.find(id), to_string(Channel::topology), gossip.datum);
  }
}

void Node::on_records(PeerLink& link, const Records& told) {
  auto rebuilt = exchange_.rebuild(told);
  const auto applied = apply_records(link, std::move(rebuilt.records));
  News news;
  for (const auto& [name, since] : applied.changed)
    news[name] = {.since = since, .stranger = rebuilt.strangers.contains(name)};
  exchange_.relay(link.theirs->name, news);
  if (!rebuilt.wanted.entries.empty()) outbox_.send_delta(link, rebuilt.wanted);
}

std::vector<std::pair<PeerName, Comparison>> Node::comparisons(Channel channel) const {
  std::vector<std::pair<PeerName, Comparison>> out;
  for (const PeerLink* link : links_.connections())
    out.emplace_back(link->theirs->name, comparison_on(*link, channels_, channel));
  return out;
}

void Node::compare(TimePoint now, Channel channel, PeerName neighbor, Effects& out) {
  const EventScope event(*this, now, out);
  PeerLink* link = links_.neighbour(neighbor);
  if (link == nullptr || !link->delta) return;
  if (channels_.hash(now, channel)) {
    outbox_.gossip(*link, to_string(channel), Datum{.everything = true});
  } else if (comparison_on(*link, channels_, channel) == Comparison::hash) {
    outbox_.send_delta(*link, ChannelWanted{std::string(to_string(channel))});
  }
}

void Node::on_channel_summary(PeerLink& link, const ChannelSummary& theirs) {
  const auto channel = find_owned(channels_, theirs.channel);
  const auto ours = channel ? channels_.hash(now_, *channel) : std::nullopt;
  if (ours == theirs.hash) return;
  const bool parts = channel && comparison_on(link, channels_, *channel) == Comparison::parts;
  if (channel &&
      (channels_.reconciles(*channel) || (parts && channels_.finds_differences(*channel)))) {
    out_->emplace_back(
        ChannelMessage{.link = link.id,
                       .channel = *channel,
                       .delivery = parts ? Delivery::comparison : Delivery::older_comparison,
                       .source = link.theirs->name,
                       .payload = {},
                       .hash = theirs.hash});
    return;
  }
  // Without an owner here the answer is relayed like any other message of the channel. A host that
  // has no ring yet is given it by one neighbour at a time.
  const bool lacks_ring = link.rings && channel == Channel::ipam;
  if (!lacks_ring || now_ >= ring_awaited_until_) {
    if (lacks_ring) ring_awaited_until_ = now_ + kRingAwaitedFor;
    outbox_.send_delta(link, ChannelWanted{theirs.channel});
  }
  if (channel) outbox_.send_state(link, *channel);
}

void Node::on_owner_message(PeerLink& link, const OwnerMessage& message) {
  const auto channel = find_owned(channels_, message.channel);
  if (!channel || comparison_on(link, channels_, *channel) != Comparison::parts) return;
  out_->emplace_back(ChannelMessage{.link = link.id,
                                    .channel = *channel,
                                    .delivery = Delivery::neighbour,
                                    .source = link.theirs->name,
                                    .payload = message.payload});
}

void Node::tell_owner(TimePoint now, Channel channel, PeerName peer, Bytes payload, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.neighbour(peer);
  if (link == nullptr || comparison_on(*link, channels_, channel) != Comparison::parts) return;
  outbox_.send_delta(*link, OwnerMessage{std::string(to_string(channel)), std::move(payload)});
}

}  // namespace weft::gossip
