// SPDX-License-Identifier: Apache-2.0
// Liveness of a tunnel's path: whether datagrams reach the other end and come back, their largest
// size, their source ports, and the address to send to. Owns no keys; the tunnel drives it, and
// says when it may send.
//
//     idle ──can send──▶ probing ──echo, and size known──▶ up
//                          ▲  │ 3 s without                │ 3 s of silence
//                          │  ▼                            │
//                          └─ down: back-off 2 s … 60 s ◀──┘
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/time_point.h"
#include "router/dataplane/forwarding/log_limiter.h"
#include "router/dataplane/swift/core/status.h"
#include "router/dataplane/swift/core/tunnel/batch_check.h"
#include "router/dataplane/swift/core/tunnel/mtu_search.h"
#include "router/dataplane/swift/core/tunnel/path_quality.h"
#include "router/dataplane/swift/core/tunnel/port_check.h"
#include "router/dataplane/swift/core/tunnel_effects.h"

namespace weft::swift {

// The MTU of the kernel's route from `local`, which may be unspecified; 0 if there is none.
using RouteMtu = std::function<int(const IpAddr& local, Endpoint remote)>;

struct PathConfig {
  // The end that dialled knows where to send. For the other end the port is 0 until a heartbeat
  // comes.
  Endpoint remote;
  // A plain tunnel accepts no other address than that of the TCP connection.
  std::optional<IpAddr> only;
  std::uint16_t port = 0;                   // our UDP port, on which we receive
  std::vector<std::uint16_t> stream_ports;  // the source port of each packet worker
  IpAddr local{};
  RouteMtu route_mtu{};  // null: that of Ethernet
  // Another port on which we receive, to try if the first gets no answer; 0: none.
  std::uint16_t second_port = 0;
  // A direct path beside relays (hole_punch.h): all streams use one port, and frames have another
  // way as soon as answers are missing.
  bool direct = false;
  std::uint64_t last_number = 0;  // of the probes that found it
};

// How closely a working path is monitored.
enum class Pace : std::uint8_t {
  busy,     // fast heartbeats, and periodic checks of its MTU, batches and source ports
  watched,  // fast heartbeats, and rare checks
  resting,  // slow heartbeats only
};

class Path {
 public:
  static constexpr std::chrono::milliseconds kHeartbeatProbing{500};
  static constexpr std::chrono::seconds kHeartbeatUp{1};
  // Short enough to keep NAT mappings, and to replace an idle path within 12 s of its failure.
  static constexpr std::chrono::seconds kHeartbeatResting{5};
  // Events that are due this soon after a heartbeat are sent with it: an idle host wakes only once.
  static constexpr std::chrono::milliseconds kWithHeartbeat{900};
  // Interval while an answer is missing: a dozen must be lost before a neighbour counts as lost.
  static constexpr std::chrono::milliseconds kHeartbeatAgain{250};
  // The longest time without an answer to a heartbeat. A late answer counts from its arrival: a
  // full uplink delays all of them by seconds, and the path still works. The heartbeats for that
  // time must also have been sent, so that a stall of this host is not blamed on the path.
  static constexpr std::chrono::seconds kSilenceMax{3};
  static constexpr std::chrono::milliseconds kSilenceMaxDirect{1500};
  static constexpr std::chrono::seconds kSilenceMaxCongested{10};
  // Mean interval in the last third of that silence. An overloaded queue drops most heartbeats, but
  // not sixty in a row.
  static constexpr std::chrono::microseconds kHeartbeatUrgent{15'000};
  // The same on an idle path that has lost nothing lately. There, a stalled peer is more likely
  // than heavy loss, and all its neighbors would add to its load at once.
  static constexpr std::chrono::microseconds kHeartbeatUrgentIdle{40'000};
  // Three quarters of those that fit into their second. A host that is on time always sends so
  // many, and one that stalls gets until kSilenceMaxLate to do so.
  static constexpr int kUrgentNeeded = 50;
  static constexpr std::chrono::seconds kSilenceMaxLate{5};
  // Of the MTU and the source ports, so that the status of an idle path stays true.
  static constexpr std::chrono::seconds kCheckWatched{40};
  static constexpr std::chrono::seconds kProbingMax{3};
  // After this many unanswered heartbeats, TunnelEffects::overdue is set.
  static constexpr int kOverdueAfter = 2;
  static constexpr std::chrono::seconds kBackOffMin{2};
  static constexpr std::chrono::seconds kBackOffMax{60};
  // A path that was up for this long is retried quickly.
  static constexpr std::chrono::seconds kSettled{60};
  // A path that failed must answer this often before it is used again.
  static constexpr int kEchoesToReturn = 3;
  // Answers per second. The other end sends some twenty probes at most; a higher rate is an attack.
  static constexpr int kAnswersMax = 256;

  explicit Path(PathConfig config);

  // Tells whether there are keys to send with.
  void set_ready(TimePoint now, bool ready, TunnelEffects& out);
  // A probe came in, authenticated if the tunnel is sealed, in the peer's stream `stream`.
  void on_probe(TimePoint now, std::uint8_t stream, Endpoint from, const Probe& probe,
                TunnelEffects& out);
  // Asks what the other end sees of our port for direct paths: TunnelEffects::outside will tell.
  void look_outside(TimePoint now, TunnelEffects& out);
  // The kernel says that our side of the path takes IP packets of `mtu` bytes.
  void on_path_mtu(TimePoint now, int mtu, TunnelEffects& out);
  // A path starts busy. A faster pace makes the postponed heartbeat and checks due at once.
  void set_pace(TimePoint now, Pace pace);
  // Makes the next heartbeat due, unless one is unanswered.
  void probe_now(TimePoint now);
  // See overlay::LocalHealth.
  void set_stretch(int factor) { stretch_ = factor; }
  void on_deadline(TimePoint now, TunnelEffects& out);
  std::optional<TimePoint> next_deadline() const;

  bool answered() const { return unanswered_ == 0; }  // the last heartbeat
  bool up() const { return state_ == State::up; }
  TimePoint answered_at() const { return answered_at_; }  // while it is up
  Endpoint remote() const { return remote_; }
  std::uint64_t last_number() const { return number_; }  // of our probes
  int mtu() const { return std::max(mtu_.mtu(), MtuSearch::kFloor); }
  bool one_source_port() const { return translated_ || !ports_.usable(); }
  // Why the path is not up, and which port and direction to check; empty if it is up.
  std::string trouble() const;
  // When the next attempt is, if the path is down.
  std::optional<TimePoint> retry() const;
  std::optional<Duration> round_trip() const { return round_trip_; }
  const PathQuality& quality() const { return quality_; }
  HeavyLoss heavy_loss() const;
  bool no_batches() const { return !batches_.usable(); }
  bool on_second_port() const { return on_second_port_; }

 private:
  enum class State : std::uint8_t { idle, probing, up, down };
  enum class Purpose : std::uint8_t {
    heartbeat,
    port,
    outside,
    size,
    size_control,
    batch,
    batch_control
  };
  struct Sent {
    std::uint64_t number = 0;
    TimePoint at;
    Purpose purpose = Purpose::heartbeat;
    std::uint8_t stream = 0;
    int size = 0;
  };

  void begin_probing(TimePoint now, TunnelEffects& out);
  void maybe_up(TimePoint now, TunnelEffects& out);
  void on_silence(TimePoint now, TunnelEffects& out);
  void go_down(TimePoint now, TunnelEffects& out);
  void on_heartbeat(TimePoint now, Endpoint from, const Probe& probe, TunnelEffects& out);
  void tell_moved(TimePoint now, Endpoint to, TunnelEffects& out);
  void answer(TimePoint now, std::uint8_t stream, Endpoint from, const Probe& probe,
              TunnelEffects& out);
  void on_echo(TimePoint now, const Probe& echo, TunnelEffects& out);
  void on_good(TimePoint now, const Sent& sent, Endpoint seen);
  TimePoint next_heartbeat() const;
  std::optional<TimePoint> next_urgent() const;
  // Whether more urgent heartbeats must be sent before the usual silence ends the path.
  bool owes_urgent() const;
  bool is_resting_direct() const { return config_.direct && pace_ == Pace::resting; }
  void send_round(TimePoint now, const ProbeRound& round, Purpose probe, Purpose control,
                  TunnelEffects& out);
  void send_heartbeat(TimePoint now, TunnelEffects& out);
  void send(TimePoint now, Sent what, bool main_port, TunnelEffects& out);
  void run_checks(TimePoint now, bool even_if_idle, TunnelEffects& out);
  Duration heartbeat_interval() const;  // of a path that is up and not resting
  // When the path counts as lost; nothing until enough heartbeats are unanswered.
  std::optional<TimePoint> lost_at() const;
  bool mtu_paused() const { return pace_ != Pace::busy && mtu_.between_checks(); }
  // A failed check is repeated only once a minute, so a watched path can afford it.
  bool ports_paused() const {
    return ports_.between_rounds() &&
           (ports_.usable() ? pace_ != Pace::busy : pace_ == Pace::resting);
  }
  bool batches_paused() const { return pace_ != Pace::busy && batches_.between_checks(); }
  Duration silence_max() const {
    return config_.direct ? Duration(kSilenceMaxDirect) : kSilenceMax;
  }
  void read_route(TimePoint now);
  std::uint8_t next_stream();
  // Runs `change` and notes in `out` whether it changed a field of the Spec.
  template <class Change>
  void watch(TunnelEffects& out, Change change);

  PathConfig config_;
  State state_ = State::idle;
  Pace pace_ = Pace::busy;
  int stretch_ = 1;
  bool ready_ = false;
  Endpoint remote_;
  MtuSearch mtu_;
  PortCheck ports_;
  BatchCheck batches_;
  PathQuality quality_;
  TimePoint route_read_at_;
  TimePoint idle_check_at_;
  bool on_second_port_ = false;
  unsigned failed_attempts_ = 0;  // from the first port, before the path was ever up
  bool translated_ = false;       // the other end sees another port than ours

  std::uint64_t number_ = 0;        // of our latest probe
  std::uint64_t heard_number_ = 0;  // the highest of theirs from their receiving port
  std::deque<Sent> sent_;           // unanswered
  std::uint8_t stream_ = 0;         // of the next heartbeat
  int echoes_ = 0;                  // since probing began
  bool was_up_ = false;
  TimePoint good_at_;         // when the latest answered heartbeat was sent, or probing began
  TimePoint answered_at_;     // when its answer came
  TimePoint silent_from_;     // the same, without the time for which the path then rested
  int unanswered_ = 0;        // heartbeats since that answer
  int urgent_sent_ = 0;       // urgent heartbeats since then, which `unanswered_` does not count
  TimePoint needed_sent_at_;  // the last one that was owed
  TimePoint up_since_;
  std::optional<TimePoint> heartbeat_at_;
  TimePoint heartbeat_sent_at_;
  std::optional<TimePoint> retry_at_;
  std::optional<TimePoint> hinted_at_;
  Duration back_off_ = kBackOffMin;
  std::optional<Duration> round_trip_;
  TimePoint answers_since_;
  int answers_ = 0;
  overlay::LogLimiter moved_log_;
};

}  // namespace weft::swift
