// SPDX-License-Identifier: Apache-2.0
// Messages from neighbours. Topology is applied here, messages of owned channels are handed up,
// those of unknown channels relayed. Also sends news to some neighbours, to all, or to one peer.
#include <utility>

#include "gossip/envelope_wire.h"
#include "gossip/node.h"

namespace weft::gossip {

namespace {

// The owner of a whole record may not tell its neighbours differences, so it counts as a stranger.
News news_of(const Topology::Applied& applied) {
  News news;
  for (const auto& [name, since] : applied.changed)
    news[name] = {.since = since, .stranger = true};
  return news;
}

ChannelMessage to_owner(LinkId link, Channel channel, Delivery delivery, PeerName source,
                        Bytes payload) {
  return {.link = link,
          .channel = channel,
          .delivery = delivery,
          .source = source,
          .payload = std::move(payload)};
}

}  // namespace

void Node::send_overlay_control(TimePoint now, LinkId id, ByteView payload, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->ready || payload.empty()) return;
  if (!link->theirs->overlays.empty()) {
    outbox_.send(*link, Tag::overlay_control, payload);
    return;
  }
  // Compatibility mode: the overlay's own tag takes the place of ours.
  auto tag = static_cast<Tag>(payload.front());
  if (tag >= Tag::overlay_established && tag <= Tag::overlay_mtu_verified) {
    outbox_.send(*link, tag, payload.subspan(1));
  }
}

bool Node::send_overlay_frames(TimePoint now, LinkId id, Bytes payload, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->ready) return false;
  if (!std::exchange(link->has_sent_frames, true)) run_connector_now();
  return outbox_.frames(*link, std::move(payload));
}

void Node::relay_broadcast(TimePoint now, Channel channel, PeerName origin, Effects& out) {
  const EventScope event(*this, now, out);
  broadcast_from(to_string(channel), origin, Datum{.everything = true});
}

void Node::broadcast_message(TimePoint now, Channel channel, PeerName origin, Bytes payload,
                             Effects& out) {
  const EventScope event(*this, now, out);
  Datum datum;
  datum.messages.push_back(std::move(payload));
  broadcast_from(to_string(channel), origin, datum);
}

void Node::broadcast_through(TimePoint now, Channel channel, PeerName neighbor, const Datum& datum,
                             Effects& out) {
  const EventScope event(*this, now, out);
  PeerLink* link = links_.neighbour(neighbor);
  if (link != nullptr) outbox_.broadcast(*link, to_string(channel), config_.name, datum);
}

PeerLink* Node::towards(PeerName destination) {
  auto next = [&] {
    auto hop = routes_.unicast_all().find(destination);
    // The routes may not know of a new connection yet, but it leads there all the same.
    return links_.neighbour(hop != routes_.unicast_all().end() ? hop->second : destination);
  };
  if (auto* link = next()) return link;
  settle_routes();
  return next();
}

bool Node::unicast(TimePoint now, Channel channel, PeerName destination, ByteView payload,
                   Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = towards(destination);
  if (link == nullptr) return false;
  if (link->unsent > kUnsentDropAt) {
    log(LogLevel::warning, *link, "unicast dropped: the peer does not read");
    return true;
  }
  return outbox_.send(
      *link, Tag::gossip_unicast,
      write_unicast_envelope(to_string(channel), config_.name, destination, payload));
}

void Node::on_message(PeerLink& link, ByteView message) {
  auto body = message.subspan(1);
  link.rivals.on_message();
  switch (static_cast<Tag>(message.front())) {
    case Tag::heartbeat:
    case Tag::next_key:
      return;
    case Tag::overlay_established:
    case Tag::overlay_fragments_received:
    case Tag::overlay_mtu_verified:
    case Tag::overlay_control:
      return on_overlay_message(link, message);
    case Tag::gossip:
      return on_gossip(link, body);
    case Tag::gossip_unicast:
      return on_unicast(link, body);
    case Tag::gossip_broadcast:
      return on_broadcast(link, body);
    case Tag::delta:
      if (link.delta) return on_delta(link, body);
      break;
    case Tag::suspicion:
      return on_suspicion(link, body);
    case Tag::yield:
      return on_yield_order(link);
    case Tag::trust:
      if (!link.stream->peer()) break;
      trust_.on_message(now_, link.theirs->name, body);
      return carry_out_trust();
  }
  log(LogLevel::debug, link, "message with unknown tag " + to_hex(message.first(1)) + " ignored");
}

void Node::on_gossip(PeerLink& link, ByteView body) {
  auto envelope = parse_envelope(body);
  if (!envelope) {
    return close_link(link.id, {.reason = "unreadable gossip: " + to_string(envelope.error())});
  }
  if (envelope->channel == to_string(Channel::topology)) {
    // The neighbour can claim any source, so it is remembered only along with news.
    if (auto applied = apply_topology(link, envelope->payload)) {
      exchange_.relay(envelope->source, news_of(*applied));
    }
    return;
  }
  if (auto channel = find_owned(channels_, envelope->channel)) {
    out_->push_back(to_owner(link.id, *channel, Delivery::gossip, link.theirs->name,
                             std::move(envelope->payload)));
    return;
  }
  if (!surrogates_.is_new(now_, envelope->channel, envelope->payload)) return;
  Datum datum;
  datum.messages.push_back(std::move(envelope->payload));
  gossip_to_some(envelope->channel, envelope->source, datum);
}

void Node::on_broadcast(PeerLink& link, ByteView body) {
  auto envelope = parse_envelope(body);
  if (!envelope) {
    return close_link(link.id, {.reason = "unreadable broadcast: " + to_string(envelope.error())});
  }
  Datum datum;
  if (envelope->channel == to_string(Channel::topology)) {
    auto applied = apply_topology(link, envelope->payload);
    if (!applied || applied->changed.empty()) return;
    for (auto name : applied->all)
      datum.news[name] = {};
    exchange_.tell_along_tree(link.theirs->name, news_of(*applied));
    carry_out_topology();
  } else if (auto channel = find_owned(channels_, envelope->channel)) {
    out_->push_back(to_owner(link.id, *channel, Delivery::broadcast, envelope->source,
                             std::move(envelope->payload)));
    return;
  } else {
    datum.messages.push_back(std::move(envelope->payload));
  }
  broadcast_from(envelope->channel, envelope->source, datum);
}

void Node::on_unicast(PeerLink& link, ByteView body) {
  auto envelope = parse_unicast_envelope(body);
  if (!envelope) {
    return close_link(link.id, {.reason = "unreadable unicast: " + to_string(envelope.error())});
  }
  if (envelope->destination == config_.name) {
    if (envelope->channel == to_string(Channel::topology)) {
      return close_link(link.id, {.reason = "topology may not be sent as unicast"});
    }
    if (auto channel = find_owned(channels_, envelope->channel)) {
      out_->push_back(to_owner(link.id, *channel, Delivery::unicast, envelope->source,
                               std::move(envelope->payload)));
    }
    return;
  }
  auto* next = towards(envelope->destination);
  // Sending it back to the sender could only make a loop.
  if (next == nullptr || next == &link || next->unsent > kUnsentDropAt) {
    log(LogLevel::debug, link,
        "unicast for " + envelope->destination.text() + " dropped: no route");
    return;
  }
  outbox_.send(*next, Tag::gossip_unicast, body);
}

void Node::on_overlay_message(PeerLink& link, ByteView message) {
  bool compatible = link.theirs->overlays.empty();
  bool control = static_cast<Tag>(message.front()) == Tag::overlay_control;
  // In compatibility mode the tag is part of the overlay's message, and there is no index.
  if (compatible == control) return;
  out_->emplace_back(OverlayControl{link.id, to_bytes(control ? message.subspan(1) : message)});
}

std::optional<Topology::Applied> Node::apply_topology(PeerLink& link, ByteView payload) {
  auto records = parse_topology(payload);
  if (!records) {
    close_link(link.id, {.reason = "unreadable topology: " + to_string(records.error())});
    return std::nullopt;
  }
  return apply_records(link, std::move(*records));
}

Topology::Applied Node::apply_records(PeerLink& link, std::vector<PeerRecord> records) {
  const auto found = signing_.sift(now_, link.theirs->name, records);
  if (found.claim) pass_to_owner(link, *found.claim);
  if (!found.complaint.empty()) log(LogLevel::warning, link, found.complaint);
  auto applied = topology_.apply(std::move(records));
  schedule_collection();
  if (!applied.changed.empty() || applied.own_outdated) request_routes();
  if (applied.ignored != 0) {
    log(LogLevel::warning, link,
        std::to_string(applied.ignored) + " records ignored: the topology is full");
  }
  exchange_.on_applied(now_, link.theirs->name, applied);
  carry_out_topology();
  if (const auto& nickname = applied.double_seen) {
    collision_ = {now_,
                  "peer names collision: another host ('" + *nickname + "') in the mesh uses " +
                      config_.name.text() + " as well as this host ('" + config_.nickname + "'); " +
                      kCollisionCure,
                  config_.name};
  }
  return applied;
}

void Node::pass_to_owner(const PeerLink& from, const RecordDelta& claim) {
  auto* link = towards(claim.name);
  if (link == nullptr || !link->delta || link->id == from.id) return;
  signing_.on_claim_passed(now_);
  outbox_.send_delta(*link, Records{{claim}});
}

void Node::gossip_to_some(std::string_view channel, PeerName except, const Datum& datum,
                          bool compared) {
  settle_routes();
  for (const bool delta : {false, true}) {
    if (delta && compared) return;
    for (const auto peer : exchange_.some_neighbours(except, delta)) {
      if (auto* link = links_.neighbour(peer)) outbox_.gossip(*link, channel, datum);
    }
  }
}

void Node::broadcast_from(std::string_view channel, PeerName origin, const Datum& datum) {
  // Each host's report would cost every relay a route calculation. Neighbors compare reports after
  // the topology has changed, which repairs a broadcast that followed outdated routes.
  const bool may_be_outdated = topology_.peers().size() > LinkPlan::kFullMeshMax &&
                               channel == to_string(Channel::config) && origin != config_.name &&
                               routes_.unicast_all().contains(origin);
  if (!may_be_outdated) settle_routes();
  for (auto peer : routes_.broadcast_all(origin)) {
    auto* link = links_.neighbour(peer);
    // These learn the topology by delta gossip.
    if (link == nullptr || (link->delta && channel == to_string(Channel::topology))) continue;
    outbox_.broadcast(*link, channel, origin, datum);
  }
}

}  // namespace weft::gossip
