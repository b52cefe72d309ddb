// SPDX-License-Identifier: Apache-2.0
// The TCP fallback: decides when a link's own TCP connection carries its frames. Routes count hops,
// so such a link would displace a faster path over two UDP hops; it is used only if there is no
// other route. The data plane drives it, and moves the frames. docs/wire/tcp.md.
//
//     unused ──no UDP, no route: request──▶ requested ──grant──▶ granted ──another route
//        ▲───────────decline───────────────────┘                           for a minute──▶ closed
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/time_point.h"
#include "router/dataplane/forwarding/tunnel.h"
#include "router/dataplane/tcp/turns.h"

namespace weft::tcp {

// Tags of control messages. Unknown ones are ignored, and so are further bytes of a body.
enum class Tag : std::uint8_t {
  request = 1,  // body: 1 if the sender has no route to any peer
  grant = 2,
  decline = 3,
  frames = 4,  // body: as in a sleeve datagram
  ping = 5,
  answer = 6,
  spare = 7,  // body: 1 while the sender reaches the receiver over another link's TCP fallback
};

// How long UDP may take to start working; and the same if it has just failed.
inline constexpr std::chrono::seconds kUdpWait{3};
inline constexpr std::chrono::seconds kUdpWaitAfterLoss{1};
// A proxy acknowledges what it does not pass on, so TCP notices nothing.
inline constexpr std::chrono::seconds kProxiedAnswerWait{4};
inline constexpr std::chrono::seconds kUnneededMax{60};

struct TunnelConfig {
  std::uint64_t conn_uid = 0;
  bool outbound = false;  // we dialed, so we request and close
  bool proxied = false;   // through an HTTP proxy
  bool encrypted = false;
  int mtu = 0;
  TimePoint request_at;  // the earliest
};

// What the rest of the data plane knows about the link and its peer.
struct Situation {
  bool udp_works = false;  // in both directions
  bool has_route = false;
  bool alone = false;         // this host has no route to any peer
  bool route_is_tcp = false;  // its first hop is another link's TCP fallback
  bool replaceable = false;   // frames use this tunnel, but would arrive without it
};

class Tunnel {
 public:
  static constexpr std::string_view kName = "tcp";
  struct Control {
    Tag tag = Tag::ping;
    bool flag = false;  // the body
  };
  struct Effects {
    std::vector<Control> controls;
    bool close = false;    // the link: its successor stays unused while the other route lasts
    bool stalled = false;  // likewise: the proxy does not pass the request on
  };

  // `turns` is shared by the host's tunnels, and outlives them.
  Tunnel(const TunnelConfig& config, Turns& turns) : config_(config), turns_(&turns) {}

  // Call before other inputs, and when routes have changed.
  void on_situation(const Situation& situation, Effects& out);
  void on_control(TimePoint now, std::uint8_t tag, ByteView body, Effects& out);
  void on_path_mtu(TimePoint /*now*/, int /*path_mtu*/, Effects& /*out*/) {}
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  // Tests the connection, unless a ping is still unanswered: TCP delivers that one.
  void ping(Effects& out);
  bool answers(TimePoint now) const;
  bool awaits_answer() const { return pinged_; }

  bool granted() const { return granted_; }
  // The link waits unused, because the peer is reached over another link's TCP fallback.
  bool spare() const { return !granted_ && situation_.has_route && (told_spare_ || heard_spare_); }
  overlay::Condition condition() const {
    return granted_ ? overlay::Condition::established : overlay::Condition::on_hold;
  }
  bool encrypted() const { return config_.encrypted; }
  bool proxied() const { return config_.proxied; }
  int mtu() const { return config_.mtu; }
  std::string waiting_for() const;

 private:
  bool needed() const { return !situation_.udp_works && !situation_.has_route; }
  void on_request(TimePoint now, bool peer_is_alone, Effects& out);
  void on_decline(TimePoint now);
  // Differs between links and attempts, so that hosts do not act in step.
  Duration jitter(std::chrono::milliseconds max) const;

  TunnelConfig config_;
  Turns* turns_;
  Situation situation_;
  bool requested_ = false;
  bool granted_ = false;
  bool pinged_ = false;
  bool told_spare_ = false;
  bool heard_spare_ = false;
  std::uint64_t declines_ = 0;
  std::optional<TimePoint> answered_at_;
  TimePoint review_at_;  // of whether a granted tunnel is still needed, or a request has stalled
  TimePoint needed_at_;  // when it last was
};

}  // namespace weft::tcp
