// SPDX-License-Identifier: Apache-2.0
// The data plane's part in `weave ping`: sends echo frames along the path that containers' frames
// take, and answers those of other hosts.
#include <algorithm>

#include "router/dataplane/dataplane.h"
#include "router/dataplane/packet/headers.h"
#include "router/dataplane/pass_on.h"

namespace weft::dataplane {
namespace {

// Enough for `weave ping --all` on a few hundred hosts at once.
constexpr int kPingRepliesPerSecond = 2000;

std::size_t frame_size_of(int mtu) {
  return std::min<std::size_t>(static_cast<std::size_t>(mtu) + packet::kEthernetHeaderSize,
                               UINT16_MAX);
}

}  // namespace

std::optional<PingPath> Dataplane::ping(TimePoint now, PeerName peer, std::uint64_t id,
                                        bool full_size, Output& out) {
  auto path = path_to(peer);
  if (!path) return std::nullopt;
  send_ping(now,
            {.source = config_.name,
             .destination = peer,
             .id = id,
             .mtu = static_cast<std::uint16_t>(path->mtu),
             .size = full_size ? frame_size_of(path->mtu) : overlay::PingFrame::kSizeMin},
            out);
  return path;
}

std::optional<PingPath> Dataplane::path_to(PeerName peer) const {
  const int bridge_mtu = static_cast<int>(config_.bridge_mtu);
  RelayedPeer host{.peer = peer};
  if (must_seal(peer)) add_direct(host);
  if (host.direct) {
    return PingPath{.overlay = std::string(swift::Tunnel::kName),
                    .encrypted = true,
                    .end_to_end = true,
                    .mtu = std::min(bridge_mtu, host.direct->mtu)};
  }
  const auto hop = forwarding_.routes().next_hop(peer);
  const Link* link = hop ? find(*hop) : nullptr;
  if (link == nullptr) return std::nullopt;
  const LinkOverlayStatus first = link_status(link->id);
  PingPath path{.relay = *hop == peer ? PeerName{} : *hop,
                .overlay = first.overlay,
                .encrypted = first.encrypted,
                .end_to_end = *hop == peer ? first.encrypted : must_seal(peer),
                .mtu = std::min(bridge_mtu, first.mtu.value_or(bridge_mtu))};
  if (must_seal(peer)) path.mtu -= static_cast<int>(swift::kSealedFrameOverhead);
  return path;
}

void Dataplane::send_ping(TimePoint now, const overlay::PingFrame& ping, Output& out) {
  send_to_daemon(now, ping.destination, ping.write(), out);
}

void Dataplane::send_trace_message(TimePoint now, const Output::TraceMessage& message,
                                   Output& out) {
  send_to_daemon(now, message.peer,
                 overlay::write_path_frame(message.kind, config_.name, message.peer, message.bytes),
                 out);
}

void Dataplane::send_to_daemon(TimePoint now, PeerName peer, ByteView frame, Output& out) {
  // pass_on() would take the frame for one that is encrypted already.
  if (must_seal(peer)) return send_by_workers(peer, frame, out);
  const auto hop = forwarding_.routes().next_hop(peer);
  const Link* link = hop ? find(*hop) : nullptr;
  if (link == nullptr || (link->on_kernel() && send_as_kernel(*link, frame, out))) return;
  const auto to_the_hop = [&](auto carry) {
    carry(*hop, peer);
  };
  pass_on(now, {.source = config_.name, .destination = peer}, frame, to_the_hop, out);
}

// In VXLAN, as the kernel path sends containers' frames. Returns false if that would leave the
// frame to user space.
bool Dataplane::send_as_kernel(const Link& link, ByteView frame, Output& out) {
  const auto from = routes_.short_ids.find(config_.name);
  const auto to = routes_.short_ids.find(PeerName::from_u48(packet::load_u48(frame)));
  const int mtu = static_cast<int>(frame.size() - packet::kEthernetHeaderSize);
  if (from == routes_.short_ids.end() || to == routes_.short_ids.end() ||
      mtu > link.fastdp->mtu()) {
    return false;
  }
  // A heartbeat of this size has the same VXLAN header.
  const fastdp::Heartbeat header{.from = from->second, .to = to->second, .mtu = mtu};
  auto& arena = effects_for(out).arena;
  const std::size_t offset = arena.reserve(header.size());
  const ByteSpan datagram = arena.at(offset, header.size());
  header.write(datagram);
  std::ranges::copy(frame, datagram.last(frame.size()).begin());
  out.datagrams.push_back({.link = link.id,
                           .to = link.fastdp->remote(),
                           .df = true,
                           .as_kernel = true,
                           .offset = offset,
                           .size = datagram.size()});
  ++counters_.sent_datagrams;
  return true;
}

void Dataplane::on_ping(TimePoint now, const overlay::PingFrame& ping, Output& out) {
  if (ping.reply) {
    return out.ping_replies.push_back({.peer = ping.source, .id = ping.id, .mtu = ping.mtu});
  }
  if (now - ping_replies_since_ >= std::chrono::seconds(1)) {
    ping_replies_since_ = now;
    ping_replies_ = 0;
  }
  if (++ping_replies_ > kPingRepliesPerSecond) return;
  const auto path = path_to(ping.source);
  if (!path) return;
  send_ping(now,
            {.source = config_.name,
             .destination = ping.source,
             .reply = true,
             .id = ping.id,
             .mtu = static_cast<std::uint16_t>(path->mtu),
             .size = std::min(ping.size, frame_size_of(path->mtu))},
            out);
}

}  // namespace weft::dataplane
