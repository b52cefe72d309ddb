// SPDX-License-Identifier: Apache-2.0
// The data plane's part in swift: handles the packet workers' reports and writes their orders.
// Frames come here only from sleeve, or to leave by it.
#include <algorithm>
#include <utility>

#include "router/dataplane/pass_on.h"

namespace weft::dataplane {

void Dataplane::enable_swift(SwiftConfig config, Rng& rng) {
  swift_ = std::move(config);
  rng_ = &rng;
  if (swift_->host_key != nullptr) {
    pairs_.emplace(swift::Pairs::Config{.us = config_.name,
                                        .host = swift_->host_key,
                                        .aeads = swift_->aeads,
                                        .rekey_interval = swift_->rekey_interval,
                                        .direct = direct_paths()},
                   rng);
    forwarding_.keep_unicast_private(true);
  }
  spec_changed_ = true;
}

std::optional<swift::Pairs::Direct> Dataplane::direct_paths() const {
  if (swift_->direct_port == 0) return std::nullopt;
  return swift::Pairs::Direct{.port = swift_->direct_port,
                              .stream_ports = swift_->stream_ports,
                              .route_mtu = swift_->route_mtu,
                              .pods = swift_->pods,
                              .families = swift_->families,
                              .paths_max = swift_->direct_paths_max};
}

Dataplane::Link* Dataplane::find_tunnel(std::uint32_t index) const {
  const auto at = std::ranges::find_if(
      links_, [index](const auto& l) { return l->swift && l->swift->index() == index; });
  return at == links_.end() ? nullptr : at->get();
}

void Dataplane::on_learnt(TimePoint now, const swift::Learnt& learnt, Output& out) {
  const auto learning = forwarding_.learn(now, learnt.mac, learnt.peer);
  if (learnt.peer == config_.name && learning.previous.known()) {
    mac_contests_.note(now, learnt.mac, learning.previous);
  }
  if (learning.outcome == overlay::MacTable::Outcome::conflict) {
    return log_conflict(now, learnt.mac, learning.previous, out);
  }
  // Meant for the other workers; the one that reported it may get it, too.
  out.learnt.push_back(learnt);
  if (kernel_) kernel_->learn(learnt.mac, learnt.peer, out.stores);
}

std::map<MacAddr, PeerName> Dataplane::claim(TimePoint now, const std::vector<MacAddr>& macs,
                                             Output& out) {
  std::map<MacAddr, PeerName> moved;
  for (const MacAddr mac : macs) {
    mac_contests_.forget(mac);
    auto host = kernel_ ? kernel_->find(mac) : std::nullopt;
    if (!host) host = forwarding_.macs().find(mac);
    if (!host || host == config_.name) {
      // We answer lookups for silent containers too, so their entries must not expire.
      if (!pairs_) continue;
      const auto learning = forwarding_.macs().add(now, mac, config_.name);
      if (learning.refreshed || learning.outcome == overlay::MacTable::Outcome::learnt) {
        out.learnt.push_back({.mac = mac, .peer = config_.name});
        // The kernel would flood their frames onward.
        if (kernel_) out.stores.push_back({fastdp::Table::mac_here, fastdp::mac_key(mac)});
      }
      continue;
    }
    moved[mac] = *host;
    forwarding_.macs().add_forced(now, mac, config_.name);
    if (swift_) out.learnt.push_back({.mac = mac, .peer = config_.name});
    if (kernel_) out.stores.push_back({fastdp::Table::mac_here, fastdp::mac_key(mac)});
  }
  return moved;
}

void Dataplane::on_swift_event(TimePoint now, const swift::Event& event, Output& out) {
  if (const auto* learnt = std::get_if<swift::Learnt>(&event)) {
    return on_learnt(now, *learnt, out);
  }
  if (const auto* reply = std::get_if<swift::AddressReplied>(&event)) {
    return request_fallback_.on_reply(now, reply->query);
  }
  if (const auto* decision = std::get_if<overlay::Decision>(&event)) {
    return trace(*decision, out);
  }
  if (const auto* conflict = std::get_if<swift::MacConflict>(&event)) {
    mac_contests_.note(now, conflict->mac, conflict->peer);
    return log_conflict(now, conflict->mac, conflict->peer, out);
  }
  if (const auto* claim = std::get_if<overlay::FalseClaim>(&event)) {
    return on_false_claim(now, *claim);
  }
  if (const auto* use = std::get_if<overlay::InUse>(&event)) return on_use(now, *use, out);
  now_ = now;
  if (pairs_) on_pairs_event(now, event, out);
  // RemoteMoved needs no answer: datagrams must not go to a worker's own source port, and the
  // peer's next heartbeat, at most a few seconds away, comes from the right one.
  const auto tell = [&](std::uint32_t tunnel, auto input) {
    Link* link = find_tunnel(tunnel);
    if (link == nullptr) return;
    with_swift(*link, out, input);
    reschedule(*link);
  };
  if (const auto* probe = std::get_if<swift::ProbeReceived>(&event)) {
    // Behind a long queue echoes come too late for swift, but they show that UDP works.
    Link* link = probe->probe.kind == swift::ProbeKind::echo ? find_tunnel(probe->tunnel) : nullptr;
    if (link != nullptr) on_answer(now, *link, out);
    tell(probe->tunnel, [&](auto& t, auto& effects) { t.on_probe(now, *probe, effects); });
  } else if (const auto* first = std::get_if<swift::FirstOfEpoch>(&event)) {
    tell(first->tunnel,
         [&](auto& t, auto& effects) { t.on_first_of_epoch(now, first->epoch, effects); });
  } else if (const auto* high = std::get_if<swift::CounterHigh>(&event)) {
    tell(high->tunnel,
         [&](auto& t, auto& effects) { t.on_counter_high(now, high->epoch, effects); });
  }
}

void Dataplane::on_spec_applied(TimePoint now, std::uint64_t version, Output& out) {
  now_ = now;
  if (kernel_) {
    kernel_->on_spec_applied(version, [this](PeerName peer) {
      const Link* link = find(peer);
      return link != nullptr && link->on_kernel();
    });
  }
  if (pairs_) on_pairs_applied(now, version, out);
  for (const auto& link : links_) {
    if (!link->swift) continue;
    with_swift(*link, out, [&](auto& t, auto& effects) { t.on_applied(now, version, effects); });
  }
  reschedule_all();
}

void Dataplane::on_swift_path_mtu(TimePoint now, std::uint32_t tunnel, int path_mtu, Output& out) {
  Link* link = find_tunnel(tunnel);
  if (link == nullptr) return on_pair_path_mtu(now, tunnel, path_mtu, out);
  with_swift(*link, out, [&](auto& t, auto& effects) { t.on_path_mtu(now, path_mtu, effects); });
  reschedule(*link);
}

void Dataplane::publish_spec(Output& out) {
  if (!swift_ || !std::exchange(spec_changed_, false)) return;
  auto spec = std::make_shared<swift::Spec>();
  spec->version = ++spec_version_;
  spec->routes = forwarding_.routes();
  if (kernel_) spec->kernel_hops = kernel_->flooded();
  spec->sources = forwarding_.sources();
  spec->flood_logs = forwarding_.floods().logs();
  // The kernel floods every request before a worker sees it, and receives the replies.
  if (spec->kernel_hops.empty()) spec->owners = forwarding_.requests().owners();
  spec->sealed = sealed_destinations();
  if (pairs_) {
    spec->private_unicast = true;
    spec->pairs = pairs_->spec();
    pairs_->on_published(spec_version_);
  }
  for (const auto& link : links_) {
    auto tunnel = link->swift ? link->swift->spec() : std::nullopt;
    if (!tunnel) continue;
    // If there are several links to one peer, frames use the newest.
    tunnel->carries_frames = link->on_swift() && find(link->peer) == link.get();
    tunnel->marks_floods = link->marks_floods;
    spec->tunnels.push_back(std::move(*tunnel));
    link->swift->on_published(spec_version_);
  }
  out.spec = std::move(spec);
}

void Dataplane::on_frame_for_control(TimePoint now, const swift::FrameForControl& frame,
                                     std::span<const PeerName> hops, Output& out) {
  if (frame.hand == swift::Hand::for_keys) {
    return hold_for_keys(now, frame.destination, frame.bytes, out);
  }
  if (frame.hand == swift::Hand::over) return hand_over(now, frame.source, frame.bytes, out);
  if (frame.hand == swift::Hand::directed) return on_directed_request(now, frame.bytes);
  if (frame.hand == swift::Hand::look_up) return look_up(now, frame.bytes, out);
  if (frame.hand == swift::Hand::off_tree) {
    return inject_off_tree(now, frame.source, frame.bytes, frame.from, out);
  }
  if (frame.hand == swift::Hand::too_big) {
    inject(now, {.inject = true, .flood = true, .source = frame.source}, frame.bytes, out);
    return return_answer(now, out);
  }
  if (frame.unresolved) send_unresolved(now, frame, out);
  const auto for_each_hop = [&](auto carry) {
    for (const PeerName hop : hops)
      carry(hop, frame.flood ? hop : frame.destination);
  };
  const Departure departure{.source = frame.source,
                            .destination = frame.destination,
                            .flood = frame.flood,
                            .unsent_by_swift = true};
  if (!hops.empty()) pass_on(now, departure, frame.bytes, for_each_hop, out);
  return_answer(now, out);
}

void Dataplane::send_by_swift(const Link& link, const sleeve::Frame& frame, bool flood,
                              Output& out) {
  out.transmits.push_back({.where = {.hop = link.peer,
                                     .source = frame.source,
                                     .destination = frame.destination,
                                     .flood = flood},
                           .offset = copy_to_arena(frame.bytes, out),
                           .size = frame.bytes.size()});
}

}  // namespace weft::dataplane
