// SPDX-License-Identifier: Apache-2.0
// Control plane of the swift tunnel to one neighbour: its keys, the state of its path, and its part
// of the packet workers' Spec. It lives as long as the link; a path that fails is tried again. The
// data plane drives it and decides whether frames use it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "gossip/link_id.h"
#include "router/dataplane/forwarding/tunnel.h"
#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/core/status.h"
#include "router/dataplane/swift/core/tunnel/key_exchange.h"
#include "router/dataplane/swift/core/tunnel/path.h"

namespace weft::swift {

struct TunnelConfig {
  gossip::LinkId link;
  PeerName us;
  PeerName them;
  std::uint64_t conn_uid = 0;
  bool outbound = false;  // we dialled the TCP connection
  // The address of the TCP connection. If we dialled, datagrams go to the same address and port; if
  // not, the first heartbeat shows where to send.
  Endpoint tcp_remote;
  IpAddr local;
  std::uint16_t port = 0;                   // our UDP port
  std::optional<crypto::SessionKey> key;    // present: everything is sealed, both ways
  std::vector<crypto::AeadChoice> aeads;    // of this machine, fastest first
  std::vector<std::uint16_t> stream_ports;  // the source port of each packet worker
  RouteMtu route_mtu{};
  std::uint16_t second_port = 0;  // see PathConfig
  Duration rekey_interval = std::chrono::seconds(120);
};

class Tunnel {
 public:
  static constexpr std::string_view kName = "swift";
  using Effects = TunnelEffects;

  // `rng` outlives this.
  Tunnel(const TunnelConfig& config, Rng& rng);

  void start(TimePoint now, TunnelEffects& out);
  // Error: not a message we know; nothing has changed.
  Result<> on_control(TimePoint now, std::uint8_t tag, ByteView body, TunnelEffects& out);
  // See KeyExchange.
  void on_published(std::uint64_t version) { keys_.on_published(version); }
  void on_applied(TimePoint now, std::uint64_t version, TunnelEffects& out);
  // Reports of the packet workers.
  void on_probe(TimePoint now, const ProbeReceived& received, TunnelEffects& out);
  void on_first_of_epoch(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  void on_counter_high(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  void on_path_mtu(TimePoint now, int mtu, TunnelEffects& out);
  void look_outside(TimePoint now, TunnelEffects& out) { path_.look_outside(now, out); }
  // See Path.
  void set_pace(TimePoint now, Pace pace) { path_.set_pace(now, pace); }
  void probe_now(TimePoint now) { path_.probe_now(now); }
  void set_stretch(int factor) { path_.set_stretch(factor); }
  void on_deadline(TimePoint now, TunnelEffects& out);
  std::optional<TimePoint> next_deadline() const;

  std::uint32_t index() const { return keys_.index(); }
  // Frames can use it now.
  bool up() const { return !dead_ && keys_.ready() && path_.up(); }
  // It is up, and that is no old result of a resting path.
  bool answers(TimePoint now) const {
    return up() && now - path_.answered_at() <= Path::kSilenceMax;
  }
  const PathQuality& quality() const { return path_.quality(); }
  overlay::Condition condition() const;
  bool encrypted() const { return keys_.sealed(); }
  std::string waiting_for() const { return status().trouble; }
  // The largest Ethernet payload that fits, relayed or not.
  int mtu() const;
  // The workers' view of the tunnel; nothing until the other end has answered. The caller sets
  // `carries_frames`.
  std::optional<TunnelSpec> spec() const;
  TunnelStatus status() const;

 private:
  // Applies a change of keys to the path, and a refusal to everything.
  void settle(TimePoint now, TunnelEffects& out);

  gossip::LinkId link_;
  PeerName peer_;
  IpAddr local_;
  bool dead_ = false;
  KeyExchange keys_;
  Path path_;
};

}  // namespace weft::swift
