// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/kernel_links.h"

#include <algorithm>
#include <map>

#include "router/dataplane/fastdp/core/relayed.h"
#include "router/dataplane/forwarding/heartbeat.h"

namespace weft::dataplane {

KernelLinks::KernelLinks(TimePoint now, PeerName us, std::uint16_t port, KernelConfig config,
                         const fastdp::Kernel& kernel)
    : us_(us),
      port_(port),
      mtu_(config.mtu),
      kernel_(kernel),
      maps_({.us = us, .direct_only = config.direct_only}),
      last_sent_(ShortId::kMax + 1) {
  if (config.held) maps_.adopt(now, std::move(*config.held));
}

void KernelLinks::on_routes(const Routes& routes) {
  maps_.set_ids(routes.short_ids);
  maps_.set_routes(routes.unicast, routes.broadcast_hops, routes.broadcast_parents);
}

fastdp::Tunnel KernelLinks::start(TimePoint now, const gossip::LinkReady& ready, bool weft) {
  const std::uint16_t remote_port = ready.outbound ? ready.remote.port : port_;
  fastdp::Tunnel tunnel(now,
                        {.conn_uid = ready.conn_uid,
                         .remote = {.ip = ready.remote.ip, .port = fastdp::vxlan_port(remote_port)},
                         .port = fastdp::vxlan_port(port_),
                         .mtu = mtu_,
                         .weft = weft});
  set_ids(tunnel, ready.peer);
  maps_.watch(now, ready.peer, ready.remote.ip.last_32_bits(), ready.conn_uid);
  return tunnel;
}

void KernelLinks::set_ids(fastdp::Tunnel& tunnel, PeerName peer) const {
  tunnel.on_ids(maps_.id_of(us_), maps_.id_of(peer));
}

void KernelLinks::on_deadline(TimePoint now, PeerName peer, fastdp::Tunnel& tunnel,
                              fastdp::Tunnel::Effects& effects) const {
  if (const auto id = maps_.id_of(peer)) {
    tunnel.on_beats(now, kernel_.beats(*id), effects);
    tunnel.on_traffic(now, kernel_.traffic(*id));
  }
  tunnel.on_deadline(now, effects);
}

std::vector<PeerName> KernelLinks::newly_used(TimePoint now, const Routes& routes) {
  std::vector<PeerName> used;
  if (now < next_look_) return used;
  next_look_ = overlay::next_beat(now, fastdp::Tunnel::kBeat);
  for (const auto& [peer, id] : routes.short_ids) {
    const std::uint32_t sent = kernel_.traffic(id).sent;
    if (std::exchange(last_sent_[id.value()], sent) != sent) used.push_back(peer);
  }
  return used;
}

void KernelLinks::on_spec_applied(std::uint64_t version,
                                  const std::function<bool(PeerName)>& is_carried) {
  std::erase_if(leaving_, [&](const auto& entry) {
    const auto& [since, peer] = entry;
    if (since > version) return false;
    if (!is_carried(peer)) maps_.release(peer);
    return true;
  });
}

bool KernelLinks::settle(TimePoint now, std::vector<fastdp::Store>& out) {
  maps_.settle(now, out);
  std::vector<PeerName> flooded = maps_.flooded();
  std::erase_if(flooded, [&](PeerName hop) {
    return std::ranges::find(leaving_, hop, [](const auto& entry) { return entry.second; }) !=
           leaving_.end();
  });
  if (flooded == flooded_) return false;
  flooded_ = std::move(flooded);
  return true;
}

std::optional<PeerName> KernelLinks::find(MacAddr mac) const {
  const auto id = kernel_.find(mac);
  return id ? maps_.peer_of(*id) : std::nullopt;
}

void KernelLinks::add_macs(TimePoint now, std::vector<MacStatus>& out) const {
  std::map<std::uint16_t, std::optional<PeerName>> peers;
  for (const fastdp::SeenMac& seen : kernel_.macs()) {
    const auto [at, is_new] = peers.try_emplace(seen.peer.value());
    if (is_new) at->second = maps_.peer_of(seen.peer);
    if (at->second) out.push_back({seen.mac, *at->second, now - seen.age});
  }
  std::ranges::sort(out, [](const MacStatus& a, const MacStatus& b) {
    return a.mac != b.mac ? a.mac < b.mac : a.last_seen > b.last_seen;
  });
  const auto earlier = std::unique(out.begin(), out.end(),
                                   [](const auto& a, const auto& b) { return a.mac == b.mac; });
  out.erase(earlier, out.end());
}

std::optional<KernelLinks::Ends> KernelLinks::take_ends(ByteSpan frame) const {
  const auto names = fastdp::take_names(frame);
  const auto source = names ? maps_.peer_of(names->source) : std::nullopt;
  const auto destination = names ? maps_.peer_of(names->destination) : std::nullopt;
  if (!source || !destination) return std::nullopt;
  return Ends{.source = *source,
              .destination = *destination,
              .flood_copy = names->flood_copy,
              .contest = names->contest};
}

}  // namespace weft::dataplane
