// SPDX-License-Identifier: Apache-2.0
// A sleeve tunnel: Ethernet frames to and from one neighbour, encapsulated in UDP. It keeps
// heartbeats both ways, learns the remote address (NAT traversal), tests for fragmentation and path
// MTU, seals and opens datagrams, and chooses how each frame is sent. The data plane drives it and
// decides where frames go.
//
//     confirm: heartbeats every 500 ms ──their control 1──▶ established: heartbeats every 10 s
//        │                                                       │
//        ├────────── 60 s without a heartbeat of theirs ─────────┴──▶ dead
//        └─ may_be_forgotten: 5 s without their control 1 ──────────▶ dead
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "base/timers.h"
#include "crypto/session_key.h"
#include "router/dataplane/forwarding/log_limiter.h"
#include "router/dataplane/forwarding/tunnel.h"
#include "router/dataplane/sleeve/effects.h"
#include "router/dataplane/sleeve/opener.h"
#include "router/dataplane/sleeve/outbox.h"
#include "router/dataplane/sleeve/path_mtu.h"
#include "router/dataplane/sleeve/wire.h"

namespace weft::sleeve {

inline constexpr std::chrono::milliseconds kHeartbeatFast{500};
inline constexpr std::chrono::seconds kHeartbeatSlow{10};
inline constexpr std::chrono::seconds kHeartbeatTimeout{60};
// Time for a far end that may have forgotten the connection to answer the first heartbeat, which
// takes a round trip.
inline constexpr std::chrono::seconds kForgottenAfter{5};
// Between the tests for fragmentation, and for a larger path MTU.
inline constexpr std::chrono::minutes kPathTestInterval{5};
// Answers to test frames per second. A search sends a few; a higher rate is an attempt to make us
// flood our own TCP connection.
inline constexpr int kTestAnswersMax = 32;

struct TunnelConfig {
  PeerName us;
  PeerName them;
  std::string peer_text;  // for log lines
  std::uint64_t conn_uid = 0;
  bool outbound = false;   // we dialled the TCP connection
  std::uint16_t port = 0;  // our UDP port
  // The address of the TCP connection. If we dialled, UDP goes to the same address and port; if
  // not, only the IP is meaningful, for people, and the first heartbeat shows where to send.
  Endpoint tcp_remote;
  std::optional<crypto::SessionKey> key;  // present: everything is sealed, both ways
  // The MTU of the bridge at the far end, if that silently drops larger frames, as Weave's does.
  std::optional<int> far_mtu;
  // Weave loses the UDP side of a connection if it had two with us for a moment and confirmed the
  // one it gave up last (its router/sleeve.go, removeForwarder). Only a new connection
  // helps.
  bool may_be_forgotten = false;
  // A better overlay is expected to carry the frames, so the costly fragmentation test waits for
  // on_needed().
  bool standby = false;
  bool offers_pieces = false;             // tells the far end that we join them; not for Weave
  std::optional<Duration> key_renewal{};  // the interval, if the far end can follow
};

enum class Sent : std::uint8_t {
  queued,
  dead,
  no_address,      // the other side's first heartbeat has not come yet
  too_big,         // and its sender cannot be told
  must_not_split,  // too big and DF: tell the sender mtu()
};

class Tunnel {
 public:
  static constexpr std::string_view kName = "sleeve";
  using Effects = sleeve::Effects;

  explicit Tunnel(TunnelConfig config);

  void confirm(TimePoint now, Effects& out);
  void on_control(TimePoint now, std::uint8_t tag, ByteView body, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;
  // The kernel refused a DF datagram of ours.
  void on_path_mtu(TimePoint now, int path_mtu, Effects& out);

  // Call this after each batch of frames. True if that has changed next_deadline().
  bool on_use(TimePoint now) { return path_mtu_.on_use(now); }
  // The peer answers over UDP by another overlay.
  void on_sign_of_life(TimePoint now) { timers_.arm(Timer::timeout, now + kHeartbeatTimeout); }
  // Frames use this tunnel after all.
  void on_needed(TimePoint now, Effects& out);
  // Sends a small MTU test, which every peer answers over TCP.
  void probe(Effects& out);
  // Whether a control message is that answer.
  static bool answers_probe(std::uint8_t tag, ByteView body);

  // Opens a whole datagram in place and points `plain` at its frames.
  Opened open(ByteSpan datagram, ByteView& plain);
  // A special frame, and its datagram's source address. False if it is not for this connection.
  bool on_special(TimePoint now, Endpoint from, const Frame& frame, Effects& out);

  // Queues an ordinary frame. It leaves with flush(), or when a datagram is full.
  struct SendOptions {
    bool flood = false;  // one of several copies: its sender is not told
  };
  Sent send(const Frame& frame, SendOptions options, Effects& out);
  void flush(Effects& out) { outbox_.flush(out); }
  void discard() { outbox_.discard(); }
  bool pending() const { return outbox_.open(); }

  bool alive() const { return alive_; }
  bool established() const { return acknowledged_; }
  // Heartbeats have passed in both directions; established() proves only ours.
  bool two_way() const { return alive_ && acknowledged_ && heard_; }
  overlay::Condition condition() const;
  // When its last heartbeat came.
  TimePoint heard_at() const { return heard_at_; }
  bool encrypted() const { return outbox_.sealed(); }
  // When the older key of the two directions was made; nothing: keys are not renewed.
  std::optional<TimePoint> keys_since() const;
  // The largest IP packet in a frame that arrives.
  int mtu() const { return std::min(path_mtu_.mtu(), config_.far_mtu.value_or(path_mtu_.mtu())); }
  std::optional<Endpoint> remote() const { return outbox_.remote(); }
  // Why frames do not flow both ways yet, and which port and direction to look at; else empty.
  std::string waiting_for() const;

 private:
  enum class Timer : std::uint8_t {
    timeout,
    forgotten,  // until they acknowledge
    heartbeat,
    path_tests,
    count
  };

  void on_timer(TimePoint now, Timer timer, Effects& out);
  void renew_key_if_due(TimePoint now);
  void send_heartbeat(TimePoint now, Effects& out);
  // Sends zero bytes as a datagram of its own; `body` replaces those after the first 14.
  void send_special(Path path, std::size_t size, ByteView body, Effects& out);
  void start_tests(TimePoint now, Effects& out);
  void send_fragmentation_test(Effects& out);
  void on_mtu_settled(Effects& out);
  void after_mtu_step(Effects& out);
  void on_heartbeat(TimePoint now, Endpoint from, Effects& out);
  void learn_remote(TimePoint now, Endpoint from, Effects& out);
  void on_acknowledged(TimePoint now, Effects& out);
  bool may_answer_test(TimePoint now);
  void fail();

  Sent send_whole(Path path, const Frame& frame, Effects& out);
  Sent send_unaltered(const Frame& frame, Effects& out);
  Sent send_fragments(const Frame& frame, Effects& out);
  void log(Effects& out, LogLevel level, std::string text) const;
  std::string host() const { return config_.tcp_remote.ip.text(); }

  TunnelConfig config_;
  std::optional<Opener> opener_;
  Outbox outbox_;
  PathMtu path_mtu_;
  std::optional<int> settled_mtu_;
  TimePoint send_key_since_, receive_key_since_;

  bool alive_ = true;
  bool confirmed_ = false;
  bool heard_ = false;            // a valid heartbeat has come
  bool acknowledged_ = false;     // they say that ours came
  bool stack_fragments_ = false;  // IP fragments reach them: large datagrams may go without DF
  bool joins_pieces_ = false;     // they have offered it
  std::uint32_t piece_serial_ = 0;
  Timers<Timer> timers_;
  TimePoint heard_at_;
  TimePoint answers_since_;
  int answers_ = 0;
  overlay::LogLimiter control_log_;
  overlay::LogLimiter address_log_;
};

}  // namespace weft::sleeve
