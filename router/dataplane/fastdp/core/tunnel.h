// SPDX-License-Identifier: Apache-2.0
// The kernel path to one neighbour: whether VXLAN datagrams reach it and come back, and its MTU.
// Programs in the kernel carry the frames and note heartbeats; this decides whether they may.
// Driven by the data plane.
//
//     on hold ──it hears us, and we hear it──▶ established ──3 s of silence, or it says so──▶ on
//     hold
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/effects.h"
#include "router/dataplane/fastdp/core/one_way.h"
#include "router/dataplane/forwarding/tunnel.h"

namespace weft::fastdp {

// The overhead of encapsulation: IPv4, UDP, VXLAN, and the inner Ethernet header.
inline constexpr int kOverhead = 20 + 8 + 8 + 14;
// VXLAN's port, above the mesh's own.
constexpr std::uint16_t vxlan_port(std::uint16_t control_port) {
  return static_cast<std::uint16_t>(control_port + 1);
}

// A heartbeat: a VXLAN datagram as large as the largest frame, to prove that those pass. Its frame
// has addresses of zeros.
//
//     08 00 00 00 | receiver's ID 12 bits, sender's 12 bits | 00 | 14 zero bytes |
//     connection UID 8 | length of the frame 2 | zeros …
//
// Source: weave router/fastdp.go; docs/wire/fastdp.md.
struct Heartbeat {
  ShortId from;
  ShortId to;
  std::uint64_t conn_uid = 0;
  int mtu = 0;  // of the sender's bridge

  std::size_t size() const;
  void write(ByteSpan out) const;  // size() bytes
};

// The kernel's record of a neighbour's heartbeats.
struct Beats {
  std::uint16_t count = 0;   // of all; wraps to 0
  std::uint16_t length = 0;  // of the latest frame
  std::uint16_t stated = 0;  // the length that the frame itself states
  Duration age{};            // since it came; right for a minute
};

struct TunnelConfig {
  std::uint64_t conn_uid = 0;
  Endpoint remote;         // its VXLAN port
  std::uint16_t port = 0;  // ours
  int mtu = 0;             // of our bridge
  // The other end is Weft: it sends a heartbeat each second and expects reports of what we hear.
  // Weave sends one every ten seconds, and would only log our reports.
  bool weft = true;
};

// Why this link cannot use the kernel path; nothing: it can. `port` is our control port.
std::optional<std::string> refusal(const gossip::LinkReady& link, std::uint16_t port);

class Tunnel {
 public:
  static constexpr std::string_view kName = "fastdp";
  struct Effects {
    std::vector<std::uint8_t> controls;  // tags, to the other end over TCP
    std::vector<Heartbeat> heartbeats;   // to TunnelConfig::remote, with DF
  };

  static constexpr std::chrono::milliseconds kBeatFirst{500};
  static constexpr std::chrono::seconds kBeat{1};
  static constexpr std::chrono::seconds kBeatWeave{10};
  // Three heartbeats were lost, and the third would have come by now.
  static constexpr std::chrono::milliseconds kSilenceMax{3250};
  static constexpr std::chrono::seconds kSilenceMaxWeave{25};
  // Heartbeats that must arrive after a silence before the path is used again.
  static constexpr std::uint32_t kBeatsToReturn = 3;
  // Flap damping: congestion drops these full-size heartbeats before swift's small ones. A path
  // that fails again this soon after its return stays unused for as long.
  static constexpr std::chrono::minutes kSettled{5};

  Tunnel(TimePoint now, TunnelConfig config);

  // Sets the short IDs of the two ends; nothing is sent before both are known.
  void on_ids(std::optional<ShortId> ours, std::optional<ShortId> theirs);
  // The kernel's present record; call this before each on_deadline().
  void on_beats(TimePoint now, const Beats& beats, Effects& out);
  // The kernel's record of frames; call this before each on_deadline(), too.
  void on_traffic(TimePoint now, const Traffic& traffic);
  // An ordinary frame came from the other end by another overlay.
  void on_other_overlay() {
    if (one_way_) one_way_->on_other_overlay();
  }
  // The path is lossy, so a tunnel that was lost would soon be lost again.
  void postpone_return() { streak_ = 0; }
  void on_control(TimePoint now, std::uint8_t tag, ByteView body, Effects& out);
  void on_path_mtu(TimePoint now, int mtu, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  // A heartbeat is missing, but the path does not count as lost yet.
  bool overdue(TimePoint now) const {
    return config_.weft && hearing_ && now - heard_at_ > Duration(kBeat) * 5 / 4;
  }
  overlay::Condition condition() const;
  static constexpr bool encrypted() { return false; }
  int mtu() const;
  std::string waiting_for() const;
  Endpoint remote() const { return config_.remote; }

 private:
  void set_hearing(bool hearing, Effects& out);
  TimePoint silent_at() const;
  bool heard_both_ways() const { return hearing_ && hears_us_; }

  TunnelConfig config_;
  std::optional<ShortId> ours_;
  std::optional<ShortId> theirs_;
  std::optional<std::uint16_t> count_;  // at the last check; none: not checked yet
  std::uint32_t streak_ = 0;            // heartbeats since the latest silence
  std::uint32_t wanted_ = 1;            // heartbeats needed before it counts as heard
  TimePoint heard_at_;
  TimePoint hearing_since_;
  bool hearing_ = false;   // we hear it
  bool told_ = false;      // we have told it so before
  bool hears_us_ = false;  // it told us so
  int their_mtu_ = 0;
  int path_mtu_ = 0;  // if the kernel refused our heartbeats; 0: it took them
  TimePoint beat_at_;
  std::optional<OneWayDetector> one_way_;  // for Weave, while heard both ways
};

}  // namespace weft::fastdp
