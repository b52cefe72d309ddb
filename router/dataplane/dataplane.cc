// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/dataplane.h"

namespace weft::dataplane {
namespace {

// Memory kept between batches. A batch needs more if fragmentation tests of many links coincide;
// that peak, once in five minutes, is freed.
constexpr std::size_t kArenaKeptMax = std::size_t{4} << 20;

}  // namespace

void Output::clear() {
  ++batch;
  arena_used = 0;
  if (arena.size() > kArenaKeptMax) Bytes().swap(arena);
  datagrams.clear();
  frames.clear();
  control.clear();
  established.clear();
  failed.clear();
  answering.clear();
  lossy.clear();
  stalled.clear();
  cut.clear();
  overdue.clear();
  in_use.clear();
  tcp_frames.clear();
  ping_replies.clear();
  trace_messages.clear();
  log.clear();
  stores.clear();
  spec.reset();
  probes.clear();
  namings.clear();
  transmits.clear();
  handed_over.clear();
  pair_messages.clear();
  path_messages.clear();
  learnt.clear();
  forgotten.clear();
}

Dataplane::Dataplane(Config config)
    : config_(std::move(config)),
      forwarding_({.us = config_.name, .bridge_mtu = config_.bridge_mtu}, counters_.dropped) {}

void Dataplane::on_routes(Routes routes) {
  forwarding_.routes().assign(routes.unicast, routes.broadcast_hops, routes.broadcast_parents);
  request_fallback_.set_mesh_size(routes.unicast.size());
  if (kernel_) {
    kernel_->on_routes(routes);
    for (const auto& link : links_) {
      if (link->fastdp) kernel_->set_ids(*link->fastdp, link->peer);
    }
  }
  std::erase_if(outliving_, [&](PeerName peer) { return routes.unicast.contains(peer); });
  routes_ = std::move(routes);
  links_changed_ = true;
  spec_changed_ |= swift_.has_value();
}

void Dataplane::on_deadline(TimePoint now, Output& out) {
  now_ = now;
  forwarding_.macs().sweep(now);
  flood_unanswered(now, out);
  ask_for_macs(now, out);
  if (pairs_) on_pairs_deadline(now, out);
  if (!links_deadline_ || now < *links_deadline_) return;
  health_.on_timer(*links_deadline_, now);
  if (kernel_) poll_kernel_use(now, out);
  for (const auto& link : links_) {
    if (link->due && *link->due <= now) run_tunnels(now, *link, out);
  }
  // After all tunnels: when the whole network fails, every link's path is lost at the same beat.
  for (const auto& link : links_) {
    if (link->check && link->check->next_deadline() <= now) run_check(now, *link, out);
  }
  reschedule_all();
}

void Dataplane::run_tunnels(TimePoint now, Link& link, Output& out) {
  const auto is_due = [now](const auto& tunnel) {
    const auto due = tunnel ? tunnel->next_deadline() : std::nullopt;
    return due && *due <= now;
  };
  const auto on_deadline = [now](auto& tunnel, auto& effects) {
    tunnel.on_deadline(now, effects);
  };
  settle_pace(link);
  if (link.swift) link.swift->set_stretch(health_.stretch(now));
  if (is_due(link.sleeve)) with_sleeve(link, out, on_deadline);
  if (is_due(link.swift)) with_swift(link, out, on_deadline);
  if (is_due(link.tcp)) with_tcp(link, out, on_deadline);
  if (!is_due(link.fastdp)) return;
  with_kernel(link, out, [&](auto& tunnel, auto& effects) {
    kernel_->on_deadline(now, link.peer, tunnel, effects);
  });
  // Swift takes over if the kernel path is lost, so it must know by then whether it works.
  if (link.swift && link.fastdp->overdue(now)) link.swift->probe_now(now);
}

std::optional<TimePoint> Dataplane::next_deadline() const {
  const auto next =
      earliest(earliest(links_deadline_, forwarding_.macs().next_sweep()),
               earliest(request_fallback_.next_deadline(), mac_lookups_.next_deadline()));
  return pairs_ ? earliest(next, pairs_->next_deadline()) : next;
}

std::vector<MacStatus> Dataplane::macs(TimePoint now) const {
  std::vector<MacStatus> result;
  for (const auto& entry : forwarding_.macs().entries()) {
    result.push_back({.mac = entry.mac, .peer = entry.peer, .last_seen = entry.last_seen});
  }
  if (kernel_) kernel_->add_macs(now, result);
  return result;
}

}  // namespace weft::dataplane
