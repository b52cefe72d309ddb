// SPDX-License-Identifier: Apache-2.0
// The data plane's part in keys between hosts that talk through relays: which destinations need
// them, and the way of sealed frames between overlays and packet workers.
#include <algorithm>

#include "router/dataplane/dataplane.h"
#include "router/dataplane/swift/core/packets/sealed_frame.h"

namespace weft::dataplane {

template <class Input>
void Dataplane::with_pairs(Output& out, Input input) {
  swift::Pairs::Effects effects;
  input(*pairs_, effects);
  for (auto& message : effects.messages) {
    if (!routes_.unicast.contains(message.to) && pairs_->has_path(message.to)) {
      send_by_workers(message.to,
                      overlay::write_path_frame(overlay::PathMessage::key_exchange, config_.name,
                                                message.to, message.payload),
                      out);
    } else {
      out.pair_messages.push_back(std::move(message));
    }
  }
  for (const auto& [pair, probe] : effects.probes) {
    out.probes.push_back(
        {.tunnel = pair, .stream = probe.stream, .probe = probe.probe, .way = probe.way});
  }
  out.namings.insert(out.namings.end(), effects.namings.begin(), effects.namings.end());
  for (LogLine& line : effects.log)
    out.log.push_back(std::move(line));
  look_outside_ |= effects.look;
  spec_changed_ |= effects.spec_changed;
}

void Dataplane::look_outside(TimePoint now, Output& out) {
  if (std::exchange(look_outside_, false)) {
    std::size_t asked = 0;
    std::vector<IpAddr> local;
    if (global_address_) local.push_back(*global_address_);
    for (const auto& link : links_) {
      if (std::ranges::find(local, link->local.ip) == local.end()) local.push_back(link->local.ip);
      if (!link->on_swift() || asked == swift::OwnAddresses::kNeighboursMax) continue;
      ++asked;
      with_swift(*link, out, [now](auto& t, auto& effects) { t.look_outside(now, effects); });
    }
    // A tunnel that is still starting counts as a late neighbor, so it is asked again.
    if (asked == 0 && std::ranges::any_of(links_, [](const auto& link) { return !!link->swift; }))
      asked = 1;
    with_pairs(out, [&](auto& pairs, auto& effects) {
      pairs.on_asked(now, asked, std::move(local), effects);
    });
  }
  for (const Endpoint seen : std::exchange(seen_outside_, {})) {
    with_pairs(out, [&](auto& pairs, auto& effects) { pairs.on_seen(now, seen, effects); });
  }
}

void Dataplane::on_pairing_hosts(std::map<PeerName, gossip::Signer> hosts,
                                 const swift::Pairs::Membership& is_member) {
  if (pairs_) spec_changed_ |= pairs_->set_hosts(std::move(hosts), is_member);
}

bool Dataplane::on_peer_gone(PeerName peer) {
  unanswered_.erase(peer);
  if (pairs_ && pairs_->has_path(peer)) {
    outliving_.insert(peer);
    spec_changed_ = true;
    return false;
  }
  forwarding_.macs().remove_peer(peer);
  return true;
}

void Dataplane::forget_outlived(Output& out) {
  std::erase_if(outliving_, [&](PeerName peer) {
    if (pairs_->has_path(peer)) return false;
    forwarding_.macs().remove_peer(peer);
    out.forgotten.push_back(peer);
    return true;
  });
  const auto& owners = forwarding_.requests().owners();
  if (owners && owners->direct_only != outliving_) on_address_owners(*owners);
}

bool Dataplane::must_seal(PeerName destination) const {
  if (!pairs_ || !pairs_->can_pair(destination)) return false;
  const auto hop = forwarding_.routes().next_hop(destination);
  return hop ? *hop != destination : pairs_->has_path(destination);
}

std::vector<PeerName> Dataplane::sealed_destinations() const {
  std::vector<PeerName> sealed;
  if (!pairs_) return sealed;
  for (const auto& [peer, host] : pairs_->hosts()) {
    if (must_seal(peer)) sealed.push_back(peer);
  }
  return sealed;
}

void Dataplane::on_pair_message(TimePoint now, PeerName peer, ByteView payload, Output& out) {
  if (!pairs_) return;
  with_pairs(out,
             [&](auto& pairs, auto& effects) { pairs.on_message(now, peer, payload, effects); });
}

void Dataplane::send_path_message(PeerName peer, ByteView payload, Output& out) {
  if (!outliving_.contains(peer)) return;
  send_by_workers(
      peer, overlay::write_path_frame(overlay::PathMessage::state, config_.name, peer, payload),
      out);
}

void Dataplane::on_pairs_deadline(TimePoint now, Output& out) {
  const auto due = pairs_->next_deadline();
  if (!due || now < *due) return;
  with_pairs(out, [&](auto& pairs, auto& effects) {
    pairs.set_stretch(health_.stretch(now));
    counters_.dropped_no_pair += pairs.on_deadline(now, effects);
  });
}

void Dataplane::on_pairs_event(TimePoint now, const swift::Event& event, Output& out) {
  with_pairs(out, [&](auto& pairs, auto& effects) { pairs.on_event(now, event, effects); });
}

void Dataplane::on_pair_traffic(TimePoint now, PeerName peer, Output& out) {
  with_pairs(out, [&](auto& pairs, auto& effects) { pairs.on_traffic(now, peer, effects); });
}

void Dataplane::on_pairs_applied(TimePoint now, std::uint64_t version, Output& out) {
  with_pairs(out, [&](auto& pairs, auto& effects) { pairs.on_applied(now, version, effects); });
}

void Dataplane::on_pair_path_mtu(TimePoint now, std::uint32_t tunnel, int path_mtu, Output& out) {
  if (!pairs_) return;
  with_pairs(
      out, [&](auto& pairs, auto& effects) { pairs.on_path_mtu(now, tunnel, path_mtu, effects); });
}

void Dataplane::hold_for_keys(TimePoint now, PeerName destination, ByteView frame, Output& out) {
  // The workers had an older Spec if there is a direct link by now, or no such host.
  if (!must_seal(destination)) return send_by_workers(destination, frame, out);
  with_pairs(out, [&](auto& pairs, auto& effects) {
    counters_.dropped_no_pair += pairs.hold(now, destination, frame, effects);
  });
}

std::size_t Dataplane::copy_to_arena(ByteView frame, Output& out) {
  auto& arena = effects_for(out).arena;
  const std::size_t offset = arena.reserve(frame.size());
  std::ranges::copy(frame, arena.at(offset, frame.size()).begin());
  return offset;
}

void Dataplane::send_by_workers(PeerName destination, ByteView frame, Output& out) {
  out.transmits.push_back(
      {.where = {.hop = {}, .source = config_.name, .destination = destination, .flood = false},
       .offset = copy_to_arena(frame, out),
       .size = frame.size()});
}

bool Dataplane::is_for_daemon(PeerName source, ByteView frame) const {
  if (!swift::is_sealed_frame(frame, source, config_.name)) return false;
  return pairs_ || overlay::is_ping_frame(frame, source, config_.name);
}

void Dataplane::hand_over(TimePoint now, PeerName source, ByteView frame, Output& out) {
  if (const auto echo = overlay::PingFrame::parse(frame, source, config_.name)) {
    return on_ping(now, *echo, out);
  }
  const auto message = [&](overlay::PathMessage kind) {
    return overlay::path_message_in(kind, frame, source, config_.name);
  };
  for (const auto kind : {overlay::PathMessage::trace_request, overlay::PathMessage::trace_reply}) {
    if (const ByteView bytes = message(kind); !bytes.empty())
      return out.trace_messages.push_back({kind, source, to_bytes(bytes)});
  }
  if (const ByteView keys = message(overlay::PathMessage::key_exchange); !keys.empty())
    return on_pair_message(now, source, keys, out);
  if (const ByteView state = message(overlay::PathMessage::state); !state.empty()) {
    if (outliving_.contains(source)) out.path_messages.emplace_back(source, to_bytes(state));
    return;
  }
  out.handed_over.push_back(
      {.source = source, .offset = copy_to_arena(frame, out), .size = frame.size()});
}

void Dataplane::release_held(Output& out) {
  pairs_->release([&](PeerName to, ByteView frame) { send_by_workers(to, frame, out); });
}

std::vector<RelayedPeer> Dataplane::relayed() const {
  std::vector<RelayedPeer> all;
  for (const auto& [peer, hop] : routes_.unicast) {
    if (!hop.known() || hop == peer) continue;
    all.push_back({.peer = peer,
                   .by = hop,
                   .readable = !must_seal(peer),
                   .epoch = pairs_ ? pairs_->epoch(peer) : std::nullopt,
                   .trouble = pairs_ ? pairs_->trouble(peer) : std::string()});
    add_direct(all.back());
  }
  if (!pairs_) return all;
  for (const auto& [peer, host] : pairs_->hosts()) {
    if (routes_.unicast.contains(peer) || !pairs_->has_path(peer)) continue;
    all.push_back({.peer = peer, .epoch = pairs_->epoch(peer)});
    add_direct(all.back());
  }
  return all;
}

void Dataplane::add_direct(RelayedPeer& host) const {
  if (!pairs_ || swift_->direct_port == 0) {
    host.why_relayed = "NAT traversal is off on this host";
    return;
  }
  const auto known = pairs_->hosts().find(host.peer);
  if (known == pairs_->hosts().end() ||
      (known->second.abilities & gossip::Signer::kDirectPaths) == 0) {
    host.why_relayed = "NAT traversal is off or unsupported on the other host";
    return;
  }
  const swift::HolePunch* hole_punch = pairs_->hole_punch(host.peer);
  if (hole_punch == nullptr) return;
  if (hole_punch->up()) {
    host.direct =
        DirectPath{.to = hole_punch->remote(),
                   .mtu = hole_punch->mtu() - swift::overhead_max(hole_punch->remote().ip.family()),
                   .round_trip = hole_punch->path().round_trip(),
                   .since = hole_punch->up_since(),
                   .lost_percent = hole_punch->path().quality().lost_percent(),
                   .heavy_loss = hole_punch->path().heavy_loss(),
                   .lasting_loss = hole_punch->path().quality().lasting_loss()};
    return;
  }
  host.why_relayed = hole_punch->trouble();
  host.retry = hole_punch->retry();
}

}  // namespace weft::dataplane
