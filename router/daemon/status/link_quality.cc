// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/link_quality.h"

#include <algorithm>
#include <utility>

#include "base/private_address.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/link_format.h"
#include "router/dataplane/packet/icmp.h"

namespace weft::daemon {

namespace {

// Linux does not lower a path MTU below this (net.ipv4.route.min_pmtu). No usual link is so small:
// the likely cause is a filter on packet size, which also drops datagrams that GSO or GRO joined.
constexpr int kPathMtuMin = 552;

// An established connection, or a direct path.
struct MeasuredPath {
  std::optional<int> mtu;
  std::optional<Duration> round_trip{};
  std::optional<unsigned> lost_percent{};
  swift::HeavyLoss heavy_loss = swift::HeavyLoss::none;
  bool lasting_loss = false;
  bool is_private = false;
  bool has_public_address = false;
};
using MeasuredPaths = std::map<PeerName, MeasuredPath>;

MeasuredPaths measured_paths(const Snapshot& snapshot) {
  MeasuredPaths out;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (link.state != gossip::LinkState::established || !link.link) continue;
    const auto overlay = snapshot.overlays.find(*link.link);
    if (overlay == snapshot.overlays.end()) continue;
    MeasuredPath& path = out[link.peer] = {.mtu = overlay->second.mtu};
    const auto& swift = overlay->second.swift;
    if (!swift || swift->fault != swift::TunnelFault::none) continue;
    path.is_private = is_private_address(link.address.ip);
    path.round_trip = swift->round_trip;
    path.lost_percent = swift->lost_percent;
    path.heavy_loss = swift->heavy_loss;
    path.lasting_loss = swift->lasting_loss;
    path.has_public_address = link.has_public_address;
  }
  for (const dataplane::RelayedPeer& host : snapshot.relayed) {
    if (!host.direct) continue;
    out[host.peer] = {.mtu = host.direct->mtu,
                      .round_trip = host.direct->round_trip,
                      .lost_percent = host.direct->lost_percent,
                      .heavy_loss = host.direct->heavy_loss,
                      .lasting_loss = host.direct->lasting_loss};
  }
  return out;
}

std::string path_label(const Snapshot& snapshot, PeerName peer) {
  return "the path to " + peer_label(peer, nickname_of(snapshot, peer));
}

void add_small_mtus(const Snapshot& snapshot, const MeasuredPaths& paths, Conditions& out) {
  Conditions found;
  for (const auto& [peer, path] : paths) {
    const int mtu = path.mtu.value_or(kPathMtuMin);
    if (mtu >= kPathMtuMin) continue;
    found.push_back(Condition::problem(
        "path-mtu-too-small"_code,
        path_label(snapshot, peer) + " carries packets of only " + std::to_string(mtu) +
            " bytes, and larger ones may be lost; look for a firewall or link that drops large UDP "
            "packets",
        peer.text()));
  }
  append_some(out, std::move(found), "paths carry only very small packets");
}

// The texts have no figures, because each new text is sent to all hosts.
void add_heavy_loss(const Snapshot& snapshot, const MeasuredPaths& paths, Conditions& out) {
  Conditions found;
  for (const auto& [peer, path] : paths) {
    if (path.heavy_loss == swift::HeavyLoss::none) continue;
    const char* what = path.heavy_loss == swift::HeavyLoss::all_sizes
                           ? " keeps losing many packets"
                           : " keeps losing full-size packets";
    found.push_back(Condition::problem("link-lossy"_code,
                                       path_label(snapshot, peer) + what +
                                           "; look for an overloaded or faulty line between the "
                                           "two hosts, and measure it with weave ping",
                                       peer.text()));
  }
  append_some(out, std::move(found), "paths keep losing packets");
}

void add_lasting_loss(const Snapshot& snapshot, const MeasuredPaths& paths, Conditions& out) {
  Conditions found;
  for (const auto& [peer, path] : paths) {
    // Beside the problem, only the way back to the public addresses is news.
    const bool heavy = path.heavy_loss != swift::HeavyLoss::none;
    if (heavy ? !path.has_public_address : !path.lasting_loss) continue;
    const std::string fix =
        path.has_public_address
            ? "the hosts use a private network; to stay on the public one, block TCP and UDP "
              "port " +
                  std::to_string(snapshot.mesh.port) + " between their private addresses"
            : "look for an overloaded or faulty line, and measure it with weave ping";
    found.push_back(Condition::advice("packet-loss"_code,
                                      path_label(snapshot, peer) + " keeps losing packets; " + fix,
                                      peer.text()));
  }
  append_some(out, std::move(found), "paths lose packets");
}

void add_narrow_links(const Snapshot& snapshot, const MeasuredPaths& paths, Conditions& out) {
  int mtu = 0;
  for (const auto& [peer, path] : paths)
    mtu = std::max(mtu, path.mtu.value_or(snapshot.bridge_mtu));
  std::string limit = "no connection carries more than ";
  // Hosts move to a private network by themselves, and those of clouds are often narrower.
  for (const auto& [peer, path] : paths) {
    if (!path.is_private || path.mtu.value_or(mtu) >= mtu) continue;
    mtu = path.mtu.value_or(mtu);
    limit = path_label(snapshot, peer) + " carries only ";
  }
  const int advised =
      snapshot.mapping.has(Family::ipv6) ? std::max<int>(mtu, packet::kIpv6MtuMin) : mtu;
  if (mtu < kPathMtuMin || advised >= snapshot.bridge_mtu) return;
  out.push_back(Condition::advice(
      "links-narrower-than-bridge"_code,
      "containers have an MTU of " + std::to_string(snapshot.bridge_mtu) + ", but " + limit +
          std::to_string(mtu) +
          " bytes, so transfers hang for outside clients that drop ICMP; to avoid that, set mtu "
          "= " +
          std::to_string(advised) + " on all hosts, restart weaver, and recreate the containers"));
}

}  // namespace

void add_quality_conditions(const Snapshot& snapshot, Conditions& out) {
  const MeasuredPaths paths = measured_paths(snapshot);
  add_small_mtus(snapshot, paths, out);
  add_heavy_loss(snapshot, paths, out);
  add_lasting_loss(snapshot, paths, out);
  add_narrow_links(snapshot, paths, out);
}

void add_quality_metrics(const Snapshot& snapshot, MetricsText& out) {
  const MeasuredPaths paths = measured_paths(snapshot);
  auto nicknames = nicknames_by_peer(snapshot.mesh);
  const auto labels = [&nicknames](PeerName peer) {
    return MetricsText::Labels{{"peer", peer.text()}, {"nickname", printable(nicknames[peer])}};
  };
  out.family("weft_link_round_trip_seconds", "gauge",
             "Latest round-trip time of a connection or direct path.");
  for (const auto& [peer, path] : paths) {
    if (path.round_trip) out.value(*path.round_trip, labels(peer));
  }
  out.family("weft_link_loss_ratio", "gauge",
             "Share of its last 64 heartbeats that a connection or direct path has lost.");
  for (const auto& [peer, path] : paths) {
    if (path.lost_percent) out.value(*path.lost_percent / 100.0, labels(peer));
  }
}

}  // namespace weft::daemon
