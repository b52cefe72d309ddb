// SPDX-License-Identifier: Apache-2.0
// The data plane's part in the TCP fallback: tells its tunnels about routes, and moves their
// frames.
#include <algorithm>
#include <array>
#include <utility>

#include "router/dataplane/dataplane.h"

namespace weft::dataplane {
namespace {

// A message is closed once it has this size. Gossip cannot interrupt one.
constexpr std::size_t kTcpMessageFull = std::size_t{15} << 10;
constexpr std::size_t kTcpMessageRoom = std::size_t{17} << 10;
// For this long after a link has failed, new links expect UDP to be blocked.
constexpr std::chrono::seconds kUdpLossRemembered{5};
// Long enough for swift to give such a link up instead.
constexpr std::chrono::seconds kShortcutWait{30};

// An estimate, since the data plane knows no netmasks.
bool is_same_site(const IpAddr& local, const IpAddr& remote) {
  const auto site = IpNet::make(local, local.is_ipv4() ? 16 : 48);
  return site && site->contains(remote);
}

}  // namespace

void Dataplane::start_tcp(TimePoint now, Link& link, const gossip::LinkReady& ready) {
  const auto index = link.overlays.find(tcp::Tunnel::kName);
  if (!index) return;
  const bool doubtful =
      !ready.has_udp_address || (udp_lost_at_ && now - *udp_lost_at_ < kUdpLossRemembered);
  Duration wait = doubtful ? tcp::kUdpWaitAfterLoss : tcp::kUdpWait;
  if (ready.proxied && link.peer == last_on_tcp_) wait = {};
  if (ready.is_shortcut && link.swift) wait = kShortcutWait;
  link.tcp.emplace(tcp::TunnelConfig{.conn_uid = ready.conn_uid,
                                     .outbound = ready.outbound,
                                     .proxied = ready.proxied,
                                     .encrypted = ready.stream_encrypted,
                                     .mtu = static_cast<int>(config_.bridge_mtu),
                                     .request_at = now + wait},
                   tcp_turns_);
  link.overlays.set(*index, link.tcp->condition());
  links_changed_ = true;
}

tcp::Situation Dataplane::tcp_situation(const Link& link) const {
  const bool by_sleeve = link.sleeve && link.sleeve->two_way();
  const auto hop = forwarding_.routes().next_hop(link.peer);
  const Link* first = hop ? find(*hop) : nullptr;
  // Our own entry has no next hop.
  const auto is_route = [](const auto& route) {
    return route.second.known();
  };
  // If UDP works only within the site, then a neighbor there leads outside, by its own fallback.
  const auto has_udp_outside = [](const auto& one) {
    return one->on_swift() && !is_same_site(one->local.ip, one->remote.ip);
  };
  const bool relayed = first != nullptr && first != &link;
  const bool confined = relayed && first->on_swift() &&
                        !is_same_site(link.local.ip, link.remote.ip) &&
                        std::ranges::none_of(links_, has_udp_outside);
  return {.udp_works = link.on_swift() || link.on_kernel() || by_sleeve,
          .has_route = hop.has_value(),
          .alone = std::ranges::none_of(routes_.unicast, is_route),
          .route_is_tcp = confined || (relayed && first->on_tcp()),
          .replaceable = link.on_tcp() && (by_sleeve || (has_detour_ && has_detour_(link.peer)))};
}

void Dataplane::take_tcp(Link& link, const tcp::Tunnel::Effects& effects, Output& out) {
  for (const auto& [tag, flag] : effects.controls) {
    const std::array body{flag ? Byte{1} : Byte{0}};
    send_control(link, tcp::Tunnel::kName, static_cast<std::uint8_t>(tag), body, out);
  }
  if (effects.stalled && link.failure.empty()) {
    udp_lost_at_ = now_;
    return fail(link, "no answer through the proxy; reconnecting", out);
  }
  if (effects.close && link.failure.empty()) {
    return fail(link, "the TCP fallback is no longer needed; reconnecting", out);
  }
  const std::size_t index = *link.overlays.find(tcp::Tunnel::kName);
  if (link.tcp->condition() == link.overlays.condition(index)) return;
  out.log.push_back({.level = LogLevel::warning,
                     .component = std::string(tcp::Tunnel::kName),
                     .peer = link.peer_text,
                     .text = "UDP does not work and no other host relays: frames use the TCP "
                             "connection, which is slower"});
  on_condition(link, index, link.tcp->condition(), "", out);
}

void Dataplane::review_tcp(Output& out) {
  for (const auto& link : links_) {
    if (link->tcp) with_tcp(*link, out, [](auto& /*tunnel*/, auto& /*effects*/) {});
  }
}

void Dataplane::on_tcp_control(TimePoint now, Link& link, const overlay::ControlMessage& message,
                               Output& out) {
  const bool has_frames = message.tag == static_cast<std::uint8_t>(tcp::Tag::frames);
  if (!has_frames) {
    with_tcp(link, out, [&](auto& tunnel, auto& effects) {
      tunnel.on_control(now, message.tag, message.body, effects);
    });
  }
  if (link.on_tcp()) on_answer(now, link, out);
  if (!has_frames) return;
  if (!link.tcp_granted()) {
    ++counters_.dropped_unknown_sender;
    return;
  }
  sleeve::FrameReader frames(message.body);
  while (const auto frame = frames.next())
    on_frame(now, link, *frame, out);
  if (frames.malformed()) ++counters_.dropped_malformed;
}

void Dataplane::send_by_tcp(const Link& link, const sleeve::Frame& frame, Output& out) {
  auto& all = out.tcp_frames;
  auto message = std::find_if(all.rbegin(), all.rend(),
                              [&link](const auto& one) { return one.link == link.id; });
  if (message == all.rend() || message->payload.size() >= kTcpMessageFull) {
    all.push_back({.link = link.id});
    message = all.rbegin();
    message->payload.reserve(kTcpMessageRoom);
    Writer(message->payload)
        .u8(static_cast<std::uint8_t>(*link.overlays.find(tcp::Tunnel::kName)))
        .u8(static_cast<std::uint8_t>(tcp::Tag::frames));
  }
  std::array<Byte, sleeve::kFrameHeaderSize> header{};
  sleeve::write_frame_header(header, frame.source, frame.destination, frame.bytes.size());
  Writer(message->payload).bytes(header).bytes(frame.bytes);
  ++message->count;
}

}  // namespace weft::dataplane
