// SPDX-License-Identifier: Apache-2.0
// The links of the data plane: their tunnels from LinkReady to failure, control messages and
// status.
#include <algorithm>
#include <array>

#include "base/ensure.h"
#include "base/text.h"
#include "router/dataplane/dataplane.h"

namespace weft::dataplane {
namespace {

// The part of a peer's own text that is repeated in a reason, in bytes.
constexpr std::size_t kOfferTextMax = 100;

// Swift keeps its key for the life of the link, so that key must not lead to those that are
// renewed.
std::optional<crypto::SessionKey> key_for(const gossip::LinkReady& ready, std::string_view label) {
  if (!ready.overlay_key || !ready.key_renewal) return ready.overlay_key;
  return ready.overlay_key->derive(label);
}

}  // namespace

Dataplane::Link* Dataplane::find(gossip::LinkId id) const {
  const auto at = std::ranges::lower_bound(links_, id, {}, [](const auto& l) { return l->id; });
  return at != links_.end() && (*at)->id == id ? at->get() : nullptr;
}

Dataplane::Link* Dataplane::find(PeerName peer) const {
  const auto at = std::ranges::lower_bound(links_by_peer_, peer, {},
                                           [](const auto& entry) { return entry.first; });
  return at != links_by_peer_.end() && at->first == peer ? at->second : nullptr;
}

void Dataplane::index_peers() {
  links_by_peer_.clear();
  for (const auto& link : links_) {
    if (link->overlays.best()) links_by_peer_.emplace_back(link->peer, link.get());
  }
  std::ranges::sort(links_by_peer_, [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first < b.first : a.second->id > b.second->id;
  });
  const auto older = std::unique(links_by_peer_.begin(), links_by_peer_.end(),
                                 [](const auto& a, const auto& b) { return a.first == b.first; });
  links_by_peer_.erase(older, links_by_peer_.end());
}

void Dataplane::update_due(Link& link) const {
  std::optional<TimePoint> due;
  if (link.sleeve) due = link.sleeve->next_deadline();
  if (link.swift) due = earliest(due, link.swift->next_deadline());
  if (link.fastdp) due = earliest(due, link.fastdp->next_deadline());
  if (link.tcp) due = earliest(due, link.tcp->next_deadline());
  if (link.check) due = earliest(due, link.check->next_deadline());
  // A deadline that was set in the past is no sign of a late event loop.
  const TimePoint floor = link.due ? std::min(*link.due, now_) : now_;
  link.due = due ? std::optional(std::max(*due, floor)) : std::nullopt;
}

void Dataplane::find_earliest() {
  links_deadline_ = kernel_ ? kernel_->next_deadline() : std::nullopt;
  for (const auto& link : links_)
    links_deadline_ = earliest(links_deadline_, link->due);
}

void Dataplane::reschedule(Link& link) {
  update_due(link);
  find_earliest();
}

void Dataplane::reschedule_all() {
  for (const auto& link : links_)
    update_due(*link);
  find_earliest();
}

void Dataplane::on_link_ready(TimePoint now, const gossip::LinkReady& ready, Output& out) {
  if (find(ready.link) != nullptr) return;
  now_ = now;
  auto common = overlay::OverlaySwitch::common(config_.overlays, ready.overlays);
  auto made = std::make_unique<Link>(Link{.id = ready.link,
                                          .peer = ready.peer,
                                          .peer_text = display_name(ready.peer, ready.nickname),
                                          .local = ready.local,
                                          .remote = ready.remote,
                                          .overlays = overlay::OverlaySwitch(std::move(common)),
                                          .marks_floods = ready.marks_floods,
                                          .looks_up = ready.looks_up,
                                          .is_shortcut = ready.is_shortcut});
  Link& link = *made;
  const auto at =
      std::ranges::lower_bound(links_, ready.link, {}, [](const auto& l) { return l->id; });
  links_.insert(at, std::move(made));
  if (ready.overlays.empty()) {
    fail(link, "peer offers no overlays: protocol version 1 is not supported", out);
  } else if (link.overlays.size() == 0) {
    const std::string offered = join(ready.overlays, " ").substr(0, kOfferTextMax);
    fail(link, "no overlays in common with peer, which offers " + offered, out);
  } else {
    if (ready.has_udp_address) {
      start_sleeve(now, link, ready, out);
      start_swift(now, link, ready, out);
      start_kernel(now, link, ready);
    }
    start_tcp(now, link, ready);
    if (!ready.has_udp_address && !link.tcp) {
      fail(link,
           "a connection through the proxy needs the overlay tcp on both hosts: upgrade the peer, "
           "or add tcp to --overlays",
           out);
    } else if (!link.sleeve && !link.swift && !link.tcp) {
      fail(link, "no overlay in common with peer is available here", out);
    }
    reschedule(link);
  }
}

void Dataplane::start_sleeve(TimePoint now, Link& link, const gossip::LinkReady& ready,
                             Output& out) {
  const auto index = link.overlays.find(sleeve::Tunnel::kName);
  if (!index) return;
  link.sleeve.emplace(
      sleeve::TunnelConfig{.us = config_.name,
                           .them = ready.peer,
                           .peer_text = link.peer_text,
                           .conn_uid = ready.conn_uid,
                           .outbound = ready.outbound,
                           .port = config_.port,
                           .tcp_remote = ready.remote,
                           .key = key_for(ready, "weft sleeve 1"),
                           .far_mtu = ready.is_weave ? config_.weave_mtu : std::nullopt,
                           .may_be_forgotten = ready.is_weave && !unanswered_.contains(ready.peer),
                           .standby = swift_ && link.overlays.find(swift::Tunnel::kName),
                           .offers_pieces = !ready.is_weave,
                           .key_renewal = ready.key_renewal});
  link.overlays.set(*index, link.sleeve->condition());
  index_peers();
  with_sleeve(link, out, [now](auto& tunnel, auto& effects) { tunnel.confirm(now, effects); });
}

void Dataplane::start_swift(TimePoint now, Link& link, const gossip::LinkReady& ready,
                            Output& out) {
  const auto index = link.overlays.find(swift::Tunnel::kName);
  if (!index || !swift_) return;
  const swift::TunnelConfig config{
      .link = link.id,
      .us = config_.name,
      .them = ready.peer,
      .conn_uid = ready.conn_uid,
      .outbound = ready.outbound,
      .tcp_remote = ready.remote,
      .local = ready.local.ip,
      .port = config_.port,
      .key = key_for(ready, "weft swift link 1"),
      .aeads = swift_->aeads,
      .stream_ports = swift_->stream_ports,
      .route_mtu = swift_->route_mtu,
      .second_port = ready.is_shortcut ? std::uint16_t{0} : swift_->direct_port,
      .rekey_interval = swift_->rekey_interval};
  // An index is random, so repeat if another tunnel has it.
  do {
    link.swift.emplace(config, *rng_);
  } while (find_tunnel(link.swift->index()) != &link);
  link.overlays.set(*index, link.swift->condition());
  with_swift(link, out, [now](auto& tunnel, auto& effects) { tunnel.start(now, effects); });
}

void Dataplane::on_link_gone(TimePoint now, gossip::LinkId id) {
  Link* link = find(id);
  if (link == nullptr) return;
  on_kernel_link_gone(now, *link);
  spec_changed_ |= link->swift.has_value();
  if (link->silent_since) udp_lost_at_ = now;
  if (link->on_tcp() && link->failure.empty()) last_on_tcp_ = link->peer;
  links_changed_ = true;
  std::erase(open_, link);
  std::erase_if(links_, [link](const auto& l) { return l.get() == link; });
  index_peers();
  find_earliest();
}

void Dataplane::fail(Link& link, std::string reason, Output& out) {
  link.failure = reason;
  out.failed.push_back({.link = link.id, .reason = std::move(reason)});
}

sleeve::Effects& Dataplane::effects_for(Output& out) {
  ensure(open_.empty() || (open_in_ == &out && open_batch_ == out.batch),
         "dataplane: the output was emptied or changed before flush()");
  effects_.arena.bind(out.arena, out.arena_used);
  return effects_;
}

void Dataplane::take_datagrams(const Link& link, Output& out) {
  for (const sleeve::Datagram& d : effects_.datagrams) {
    out.datagrams.push_back({.link = link.id,
                             .to = d.to,
                             .local = link.local.ip,
                             .df = d.df,
                             .offset = d.offset,
                             .size = d.size});
  }
  counters_.sent_datagrams += effects_.datagrams.size();
  effects_.datagrams.clear();
}

void Dataplane::take_sleeve(Link& link, Output& out) {
  take_datagrams(link, out);
  for (const sleeve::Control& control : effects_.controls) {
    std::array<Byte, 2> body{};
    if (control.body) store_u16(body, *control.body);
    send_control(link, sleeve::Tunnel::kName, control.tag,
                 ByteView(body).first(control.body ? body.size() : 0), out);
  }
  effects_.controls.clear();
  for (LogLine& line : effects_.log)
    out.log.push_back(std::move(line));
  effects_.log.clear();
  if (link.sleeve->established()) unanswered_.erase(link.peer);
  if (!link.sleeve->alive()) unanswered_.insert(link.peer);
  // A private address replaces the public one only if UDP passes in both directions.
  const bool one_way = link.sleeve->alive() && !link.sleeve->two_way();
  if (!link.is_shortcut || !one_way) settle(link, *link.sleeve, out);
  if (!link.sleeve->alive()) std::erase(open_, &link);
}

void Dataplane::take_swift(Link& link, swift::TunnelEffects& effects, Output& out) {
  for (const swift::TaggedBody& control : effects.controls)
    send_control(link, swift::Tunnel::kName, control.tag, control.body, out);
  for (const auto& [stream, probe, way] : effects.probes) {
    out.probes.push_back(
        {.tunnel = link.swift->index(), .stream = stream, .probe = probe, .way = way});
  }
  // A host that runs late itself would suspect everybody.
  if (effects.overdue && health_.stretch(now_) == 1) out.overdue.push_back(link.id);
  if (effects.outside) seen_outside_.push_back(*effects.outside);
  for (LogLine& line : effects.log) {
    line.component = swift::Tunnel::kName;
    line.peer = link.peer_text;
    out.log.push_back(std::move(line));
  }
  if (effects.refused) {
    out.log.push_back({.level = LogLevel::warning,
                       .component = std::string(swift::Tunnel::kName),
                       .peer = link.peer_text,
                       .address = link.remote.text(),
                       .text = *effects.refused});
  }
  const auto before = link.overlays.condition(*link.overlays.find(swift::Tunnel::kName));
  const bool changed = link.swift->condition() != before;
  spec_changed_ |= effects.spec_changed || changed;
  if (changed && before == overlay::Condition::established) {
    const bool unanswered = link.swift->status().fault == swift::TunnelFault::path;
    ++(unanswered ? counters_.swift_lost_unanswered : counters_.swift_lost_keys);
  }
  settle_loss(link, out);
  settle(link, *link.swift, out);
  if (link.is_shortcut && !link.overlays.established() && link.failure.empty() &&
      link.swift->status().retry) {
    fail(link, link.swift->waiting_for() + " Returning to the public address", out);
  }
}

void Dataplane::take_kernel(Link& link, const fastdp::Tunnel::Effects& effects, Output& out) {
  for (const std::uint8_t tag : effects.controls)
    send_control(link, fastdp::Tunnel::kName, tag, {}, out);
  for (const fastdp::Heartbeat& heartbeat : effects.heartbeats) {
    auto& arena = effects_for(out).arena;
    const std::size_t size = heartbeat.size();
    const std::size_t offset = arena.reserve(size);
    heartbeat.write(arena.at(offset, size));
    out.datagrams.push_back({.link = link.id,
                             .to = link.fastdp->remote(),
                             .df = true,
                             .as_kernel = true,
                             .offset = offset,
                             .size = size});
    ++counters_.sent_datagrams;
  }
  const auto before = link.overlays.condition(*link.overlays.find(fastdp::Tunnel::kName));
  if (link.fastdp->condition() == before) return;
  if (link.fastdp->condition() == overlay::Condition::established) {
    kernel_->carry(link.peer, link.fastdp->mtu());
  } else if (before == overlay::Condition::established) {
    kernel_->leave(link.peer, spec_version_ + 1);
    spec_changed_ = true;
  }
  settle(link, *link.fastdp, out);
}

template <overlay::Tunnel T>
void Dataplane::settle(Link& link, const T& tunnel, Output& out) {
  const std::size_t index = *link.overlays.find(T::kName);
  const overlay::Condition condition = tunnel.condition();
  if (condition == link.overlays.condition(index)) return;
  on_condition(link, index, condition, tunnel.waiting_for(), out);
}

void Dataplane::on_condition(Link& link, std::size_t overlay, overlay::Condition condition,
                             const std::string& trouble, Output& out) {
  const auto before = link.overlays.best();
  if (link.overlays.set(overlay, condition)) out.established.push_back(link.id);
  index_peers();
  links_changed_ = true;
  const auto best = link.overlays.best();
  if (!best) return fail(link, trouble, out);
  const bool lost = condition != overlay::Condition::established && before == overlay;
  settle_check(link, lost, out);
  if (!lost) return;
  out.log.push_back({.level = LogLevel::warning,
                     .component = link.overlays.name(overlay),
                     .peer = link.peer_text,
                     .address = {},
                     .text = "frames use " + link.overlays.name(*best) + " now"});
}

void Dataplane::send_control(const Link& link, std::string_view overlay, std::uint8_t tag,
                             ByteView body, Output& out) {
  const overlay::ControlMessage message{
      .index = *link.overlays.find(overlay), .tag = tag, .body = body};
  auto payload = overlay::write_control(message, link.overlays.size());
  if (payload) out.control.push_back({.link = link.id, .payload = std::move(*payload)});
}

void Dataplane::on_control(TimePoint now, gossip::LinkId id, ByteView payload, Output& out) {
  Link* link = find(id);
  if (link == nullptr) return;
  now_ = now;
  const auto message = overlay::parse_control(payload, link->overlays.size(),
                                              link->overlays.find(tcp::Tunnel::kName));
  if (!message) return on_bad_control(now, *link, message.error(), out);
  const std::string& name = link->overlays.name(message->index);
  if (link->swift && name == swift::Tunnel::kName) {
    with_swift(*link, out, [&](auto& tunnel, auto& effects) {
      const auto ok = tunnel.on_control(now, message->tag, message->body, effects);
      if (!ok) on_bad_control(now, *link, ok.error(), out);
    });
  } else if (link->sleeve && name == sleeve::Tunnel::kName) {
    if (sleeve::Tunnel::answers_probe(message->tag, message->body)) on_answer(now, *link, out);
    with_sleeve(*link, out, [&](auto& tunnel, auto& effects) {
      tunnel.on_control(now, message->tag, message->body, effects);
    });
  } else if (link->fastdp && name == fastdp::Tunnel::kName) {
    with_kernel(*link, out, [&](auto& tunnel, auto& effects) {
      tunnel.on_control(now, message->tag, message->body, effects);
    });
  } else if (link->tcp && name == tcp::Tunnel::kName) {
    on_tcp_control(now, *link, *message, out);
    return reschedule_all();
  }
  reschedule(*link);
}

void Dataplane::on_bad_control(TimePoint now, Link& link, const Error& error, Output& out) {
  const auto count = link.bad_control.admit(now);
  if (!count) return;
  out.log.push_back({.level = LogLevel::warning,
                     .component = "overlay",
                     .peer = link.peer_text,
                     .address = link.remote.text(),
                     .text = "ignored: " + to_string(error) + "; " + std::to_string(*count) +
                             " since the last report"});
}

void Dataplane::on_path_mtu(TimePoint now, gossip::LinkId id, int path_mtu, Output& out) {
  Link* link = find(id);
  if (link == nullptr) return;
  const auto on_path_mtu = [&](auto& tunnel, auto& effects) {
    tunnel.on_path_mtu(now, path_mtu, effects);
  };
  if (link->sleeve) with_sleeve(*link, out, on_path_mtu);
  if (link->fastdp) with_kernel(*link, out, on_path_mtu);
  reschedule(*link);
}

LinkOverlayStatus Dataplane::link_status(gossip::LinkId id) const {
  LinkOverlayStatus status{.overlay = "none"};
  const Link* link = find(id);
  if (link == nullptr) return status;
  status.established = link->overlays.established();
  status.waiting_for = link->failure;
  if (link->swift) status.swift = link->swift->status();
  status.no_kernel = link->fastdp ? link->fastdp->waiting_for() : link->no_kernel;
  if (link->sleeve) status.sleeve_keys_since = link->sleeve->keys_since();
  status.spare = link->tcp && link->tcp->spare();
  const auto best = link->overlays.best();
  if (!best && link->tcp && link->failure.empty()) status.waiting_for = link->tcp->waiting_for();
  if (!best) return status;
  status.overlay = link->overlays.name(*best);
  const auto describe = [&status](const auto& tunnel) {
    if (!tunnel || status.overlay != tunnel->kName) return;
    status.encrypted = tunnel->encrypted();
    status.mtu = tunnel->mtu();
    status.waiting_for = tunnel->waiting_for();
  };
  describe(link->fastdp);
  describe(link->swift);
  describe(link->sleeve);
  describe(link->tcp);
  if (link->silent_since) status.waiting_for = silence_text(*link);
  return status;
}

}  // namespace weft::dataplane
