// SPDX-License-Identifier: Apache-2.0
#include "gossip/outbox.h"

#include <utility>

#include "base/ensure.h"
#include "gossip/envelope_wire.h"

namespace weft::gossip {
namespace {

// Bytes that a neighbour may leave unread before it is cut off.
constexpr std::size_t kUnsentMax = 32 * 1024 * 1024;
// Gossip is encoded in batches of about this size; the rest merges until the stream has drained.
constexpr std::size_t kBatchSize = 256 * 1024;

}  // namespace

bool Outbox::send(PeerLink& link, Tag tag, ByteView payload) {
  ensure(link.stream.has_value(), "messages need a stream");
  Bytes message;
  message.reserve(1 + payload.size());
  Writer(message).u8(static_cast<std::uint8_t>(tag)).bytes(payload);
  Bytes framed;
  if (!link.stream->send(message, framed)) return false;
  send_framed(link, std::move(framed));
  return true;
}

void Outbox::send_delta(PeerLink& link, const DeltaMessage& message) {
  send(link, Tag::delta, write_delta(message));
}

bool Outbox::needs_state(const PeerLink& link, Channel channel) const {
  return comparison_on(link, channels_, channel) == Comparison::parts ||
         channels_.needs_state(channel, link.theirs->name);
}

void Outbox::send_state(PeerLink& link, Channel channel) {
  if (!needs_state(link, channel)) return;
  const auto state = channels_.state(now_, channel);
  if (state) send(link, Tag::gossip, write_envelope(to_string(channel), self_, *state));
}

void Outbox::send_framed(PeerLink& link, Bytes bytes) {
  link.unsent += bytes.size();
  if (link.unsent > kUnsentMax) overfull_.insert(link.id);
  out_->emplace_back(Send{link.id, std::move(bytes)});
}

void Outbox::gossip(PeerLink& link, std::string_view channel, const Datum& datum) {
  link.sender.gossip(channel, datum);
  drain(link);
}

void Outbox::broadcast(PeerLink& link, std::string_view channel, PeerName origin,
                       const Datum& datum) {
  link.sender.broadcast(channel, origin, datum);
  drain(link);
}

void Outbox::gossip_everything(PeerLink& link) {
  for (const auto name : own_channels(channels_)) {
    const auto channel = find_owned(channels_, name);
    // A restarted older host would fetch the whole state from each neighbor that sent a hash now.
    if (!channel || !channels_.reconciles(*channel) ||
        comparison_on(link, channels_, *channel) != Comparison::hash) {
      link.sender.gossip(name, Datum{.everything = true});
    } else if (channels_.hash(now_, *channel)) {
      out_->emplace_back(ChannelMessage{.link = link.id,
                                        .channel = *channel,
                                        .delivery = Delivery::older_comparison,
                                        .source = link.theirs->name,
                                        .payload = {}});
    }
  }
  drain(link);
}

bool Outbox::frames(PeerLink& link, Bytes payload) {
  if (!link.frames.push(now_, std::move(payload))) return false;
  if (link.unsent == 0) send_frames(link);
  return true;
}

void Outbox::on_drained(PeerLink& link) {
  link.unsent = 0;
  link.draining = false;
  drain(link);
  send_frames(link);
}

void Outbox::send_frames(PeerLink& link) {
  for (const Bytes& payload : link.frames.take(now_))
    send(link, Tag::overlay_control, payload);
}

std::optional<LinkId> Outbox::take_overfull() {
  if (overfull_.empty()) return std::nullopt;
  return overfull_.extract(overfull_.begin()).value();
}

void Outbox::drain(PeerLink& link) {
  std::size_t batch = 0;
  while (link.ready && !link.draining) {
    const auto pending = link.sender.take();
    if (!pending) break;
    const auto before = link.unsent;
    send_pending(link, *pending);
    batch += link.unsent - before;
    link.draining = batch >= kBatchSize;
  }
  if (batch != 0) link.draining = true;
}

void Outbox::send_pending(PeerLink& link, const Sender::Pending& pending) {
  if (link.delta && pending.channel == to_string(Channel::topology)) {
    for (const auto& payload : topology_.encode_delta(link.theirs->name, pending.datum))
      send(link, Tag::delta, payload);
    return;
  }
  const auto channel = find_owned(channels_, pending.channel);
  if (channel && !pending.origin && !needs_state(link, *channel)) return;
  if (link.delta && channel && !pending.origin) {
    // Complete states are compared before they are sent.
    if (const auto hash = channels_.hash(now_, *channel)) {
      return send_delta(link, ChannelSummary{.channel = pending.channel, .hash = *hash});
    }
  }
  if (channel && pending.origin && link.rings) {
    if (auto change = channels_.last_change(*channel, *pending.origin)) {
      return send_delta(link, OwnerMessage{pending.channel, std::move(*change)});
    }
  }
  const auto tag = pending.origin ? Tag::gossip_broadcast : Tag::gossip;
  const auto source = pending.origin.value_or(self_);
  for (const auto& payload : encode(pending)) {
    if (!send(link, tag, write_envelope(pending.channel, source, payload))) {
      out_->emplace_back(log_line(LogLevel::warning, link,
                                  "gossip on " + pending.channel + " is too large: not sent"));
    }
  }
}

std::vector<Bytes> Outbox::encode(const Sender::Pending& pending) {
  if (pending.channel == to_string(Channel::topology)) return topology_.encode_whole(pending.datum);
  std::vector<Bytes> payloads = pending.datum.messages;
  const auto channel = find_owned(channels_, pending.channel);
  if (!channel || !pending.datum.everything) return payloads;
  if (auto state = channels_.state(now_, *channel)) payloads.push_back(std::move(*state));
  return payloads;
}

}  // namespace weft::gossip
