// SPDX-License-Identifier: Apache-2.0
// What leaves on the links. News waits in the queue of a link, where it merges, and is encoded when
// the stream has room; everything else is sent at once. A peer that does not read is cut off.
#pragma once

#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "gossip/channels.h"
#include "gossip/delta_wire.h"
#include "gossip/links.h"
#include "gossip/topology_exchange.h"

namespace weft::gossip {

// Bytes that a neighbour may leave unread before requests and messages for others are dropped.
inline constexpr std::size_t kUnsentDropAt = 8 * 1024 * 1024;

class Outbox {
 public:
  // `channels` and `topology` outlive this.
  Outbox(PeerName self, const ChannelStates& channels, TopologyExchange& topology)
      : self_(self), channels_(channels), topology_(topology) {}

  // The event under way: what is sent from now on is appended to `out`.
  void on_event(TimePoint now, Effects& out) {
    now_ = now;
    out_ = &out;
  }

  // Returns false if the message is larger than a peer would accept.
  bool send(PeerLink& link, Tag tag, ByteView payload);
  void send_delta(PeerLink& link, const DeltaMessage& message);
  void send_state(PeerLink& link, Channel channel);
  void send_framed(PeerLink& link, Bytes bytes);

  // When the stream has room.
  void gossip(PeerLink& link, std::string_view channel, const Datum& datum);
  void broadcast(PeerLink& link, std::string_view channel, PeerName origin, const Datum& datum);
  void gossip_everything(PeerLink& link);
  // Behind gossip. Returns false if the message is dropped, because too many wait.
  bool frames(PeerLink& link, Bytes payload);
  // The driver has handed all to the kernel.
  void on_drained(PeerLink& link);

  // Returns a link whose peer leaves too much unread, each once.
  std::optional<LinkId> take_overfull();

 private:
  bool needs_state(const PeerLink& link, Channel channel) const;
  void drain(PeerLink& link);
  void send_frames(PeerLink& link);
  void send_pending(PeerLink& link, const Sender::Pending& pending);
  std::vector<Bytes> encode(const Sender::Pending& pending);

  PeerName self_;
  const ChannelStates& channels_;
  TopologyExchange& topology_;
  TimePoint now_{};
  Effects* out_ = nullptr;
  std::set<LinkId> overfull_;
};

}  // namespace weft::gossip
