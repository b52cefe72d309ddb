// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/tunnel/path.h"

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>

#include "router/dataplane/forwarding/heartbeat.h"

namespace weft::swift {
namespace {

// Probes whose answer may still come; an MTU search sends twenty at a time.
constexpr std::size_t kSentMax = 256;
constexpr std::chrono::seconds kSentAgeMax{10};
// Heartbeats whose fate is remembered, and how many it takes to speak of a share.
constexpr unsigned kBeatsMax = 64;
constexpr unsigned kBeatsMin = 10;
// A direct path may be one of a hundred, each used by few pods.
constexpr std::chrono::seconds kCheckDirect{30};
// No frame waits for a resting direct path, and replacing it would add to an overload.
constexpr int kRestingDirectStretch = 8;

std::string seconds_text(Duration d) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(d).count()) + " s";
}

}  // namespace

Path::Path(PathConfig config)
    : config_(std::move(config)),
      remote_(config_.remote),
      mtu_(new_search()),
      ports_(config_.direct ? std::vector<std::uint16_t>() : config_.stream_ports),
      number_(config_.last_number) {}

MtuSearch Path::new_search() const {
  return MtuSearch(config_.mtu_ceiling, config_.direct ? kCheckDirect : MtuSearch::kCheckInterval);
}

std::optional<TimePoint> Path::lost_at() const {
  if (!up()) {
    if (unanswered_ < kProbingMax / kHeartbeatProbing) return std::nullopt;
    return silent_from_ + kProbingMax;
  }
  const Duration silence_max = config_.direct ? Duration(kSilenceMaxDirect) : kSilenceMax;
  // The first heartbeat follows the last answer by up to one and a half intervals.
  if (unanswered_ <= (silence_max - 3 * heartbeat_interval() / 2) / kHeartbeatAgain) {
    return std::nullopt;
  }
  return silent_from_ + silence_max;
}

template <class Change>
void Path::watch(TunnelEffects& out, Change change) {
  const auto seen = [this] {
    return std::tuple(up(), mtu(), one_source_port(), remote_);
  };
  const auto before = seen();
  change();
  out.spec_changed |= seen() != before;
}

void Path::set_ready(TimePoint now, bool ready, TunnelEffects& out) {
  if (ready == ready_) return;
  ready_ = ready;
  if (ready_ && remote_.port != 0) return begin_probing(now, out);
  if (ready_) return;
  watch(out, [&] {
    state_ = State::idle;
    heartbeat_at_.reset();
    retry_at_.reset();
    mtu_.stop();
    ports_.stop();
  });
}

void Path::begin_probing(TimePoint now, TunnelEffects& out) {
  watch(out, [&] {
    state_ = State::probing;
    retry_at_.reset();
    echoes_ = 0;
    good_at_ = answered_at_ = silent_from_ = now;
    unanswered_ = 0;
    // This may be another path than before.
    mtu_ = new_search();
    translated_ = false;
    send_heartbeat(now, out);
  });
}

void Path::maybe_up(TimePoint now, TunnelEffects& out) {
  const int needed = was_up_ ? kEchoesToReturn : 1;
  if (state_ != State::probing || echoes_ < needed || !mtu_.known()) return;
  state_ = State::up;
  was_up_ = true;
  up_since_ = now;
  beats_ = 0;
  ports_.start(now);
  out.log.push_back(
      {.level = LogLevel::info,
       .text = "path is up: packets of " + std::to_string(mtu()) + " bytes to " + remote_.text()});
}

void Path::go_down(TimePoint now, TunnelEffects& out) {
  const bool was_up = up();
  if (was_up && now - up_since_ >= kSettled) back_off_ = kBackOffMin;
  watch(out, [&] {
    state_ = State::down;
    heartbeat_at_.reset();
    mtu_.stop();
    ports_.stop();
  });
  retry_at_ = now + back_off_;
  // For a path that never worked this is logged once.
  if (was_up || (!was_up_ && back_off_ == kBackOffMin)) {
    out.log.push_back({.level = LogLevel::warning,
                       .text = (was_up ? "path is lost: " : "path does not work: ") + trouble() +
                               "; next try in " + seconds_text(back_off_)});
  }
  back_off_ = std::min(2 * back_off_, Duration(kBackOffMax));
}

std::uint8_t Path::next_stream() {
  const std::size_t streams = std::max<std::size_t>(config_.stream_ports.size(), 1);
  const auto stream = static_cast<std::uint8_t>(stream_ % streams);
  stream_ = static_cast<std::uint8_t>((stream + 1U) % streams);
  return stream;
}

void Path::send(TimePoint now, Sent what, bool main_port, TunnelEffects& out) {
  what.number = ++number_;
  what.at = now;
  if (sent_.size() == kSentMax) sent_.pop_front();
  sent_.push_back(what);
  const bool sized = what.purpose == Purpose::size;
  out.probes.push_back({.stream = what.stream,
                        .probe = {.kind = sized ? ProbeKind::mtu_probe : ProbeKind::heartbeat,
                                  .main_port = main_port,
                                  .number = what.number,
                                  .packet_size = static_cast<std::uint16_t>(what.size)}});
}

void Path::send_heartbeat(TimePoint now, TunnelEffects& out) {
  // Heartbeats take turns over all streams, so that no worker can fail unnoticed.
  send(now, {.stream = next_stream()}, true, out);
  const bool unhurried = config_.direct && up() && pace_ == Pace::resting;
  const int stretch = unhurried ? kRestingDirectStretch : stretch_;
  heartbeat_at_ = now + stretch * (up() ? kHeartbeatAgain : kHeartbeatProbing);
  if (up() && unanswered_ == 0 && now - answered_at_ > 3 * heartbeat_interval() / 2) {
    // After a rest or a stall, the answer gets as much time as it has on a busy path.
    silent_from_ = now - heartbeat_interval() + round_trip_.value_or(Duration());
  }
  out.overdue |= up() && unanswered_ == kOverdueAfter;
  ++unanswered_;
}

void Path::set_pace(TimePoint now, Pace pace) {
  const Pace before = std::exchange(pace_, pace);
  if (config_.direct && pace == Pace::resting && before != pace && up() && answered()) {
    heartbeat_at_ = next_heartbeat();
  }
  if (before != Pace::resting || pace == Pace::resting || !up()) return;
  heartbeat_at_ = unanswered_ == 0 ? std::max(now, next_heartbeat())
                                   : earliest(heartbeat_at_, now + stretch_ * kHeartbeatAgain);
}

void Path::probe_now(TimePoint now) {
  if (up() && unanswered_ == 0) heartbeat_at_ = now;
}

void Path::on_probe(TimePoint now, std::uint8_t stream, Endpoint from, const Probe& probe,
                    TunnelEffects& out) {
  if (config_.only && from.ip != *config_.only) return;
  switch (probe.kind) {
    case ProbeKind::heartbeat:
    case ProbeKind::mtu_probe:
      on_heartbeat(now, from, probe, out);
      answer(now, stream, from, probe, out);
      return;
    case ProbeKind::echo:
    case ProbeKind::mtu_echo:
      on_echo(now, probe, out);
      return;
  }
}

void Path::on_heartbeat(TimePoint now, Endpoint from, const Probe& probe, TunnelEffects& out) {
  // Only the receiving port's address is of use, and a late heartbeat may show an old one.
  if (!probe.main_port || probe.number <= heard_number_) return;
  heard_number_ = probe.number;
  const bool moved = from != remote_;
  if (moved) {
    tell_moved(now, from, out);
    remote_ = from;
    out.spec_changed = true;
  }
  if (!ready_) return;
  if (state_ == State::idle || (state_ == State::down && moved)) return begin_probing(now, out);
  if (state_ == State::up && moved) return send_heartbeat(now, out);
  // The direction from the peer works again, and perhaps ours does, too. We do not probe at every
  // heartbeat.
  if (state_ != State::down || (hinted_at_ && now - *hinted_at_ < kProbingMax + kBackOffMin)) {
    return;
  }
  hinted_at_ = now;
  begin_probing(now, out);
}

void Path::tell_moved(TimePoint now, Endpoint to, TunnelEffects& out) {
  if (remote_.port == 0) {
    out.log.push_back({.level = LogLevel::debug, .text = "peer is at " + to.text()});
    return;
  }
  // Rate-limited: somebody on the path could cause this line at every heartbeat.
  const auto occasions = moved_log_.admit(now);
  if (!occasions) return;
  out.log.push_back({.level = LogLevel::info,
                     .text = "peer has moved from " + remote_.text() + " to " + to.text() + "; " +
                             std::to_string(*occasions) + " since the last report"});
}

void Path::answer(TimePoint now, std::uint8_t stream, Endpoint from, const Probe& probe,
                  TunnelEffects& out) {
  if (!ready_ || remote_.port == 0) return;
  if (now - answers_since_ >= std::chrono::seconds(1)) {
    answers_since_ = now;
    answers_ = 0;
  }
  if (++answers_ > kAnswersMax) return;
  const std::size_t streams = std::max<std::size_t>(config_.stream_ports.size(), 1);
  const bool sized = probe.kind == ProbeKind::mtu_probe;
  out.probes.push_back({.stream = static_cast<std::uint8_t>(stream % streams),
                        .probe = {.kind = sized ? ProbeKind::mtu_echo : ProbeKind::echo,
                                  .main_port = true,
                                  .number = probe.number,
                                  .packet_size = sized ? probe.packet_size : std::uint16_t{0},
                                  .seen = from}});
}

void Path::on_echo(TimePoint now, const Probe& echo, TunnelEffects& out) {
  const auto at = std::ranges::find(sent_, echo.number, &Sent::number);
  if (at == sent_.end()) return;
  const Sent sent = *at;
  const bool sized = sent.purpose == Purpose::size;
  if (sized != (echo.kind == ProbeKind::mtu_echo) || sent.size != echo.packet_size) return;
  sent_.erase(at);
  if (state_ != State::probing && state_ != State::up) return;
  watch(out, [&] {
    switch (sent.purpose) {
      case Purpose::heartbeat:
        on_good(now, sent, echo.seen);
        break;
      case Purpose::port:
        ports_.on_echo(now, sent.stream, echo.seen.port);
        break;
      case Purpose::size:
        mtu_.on_echo(now, sent.size);
        break;
      case Purpose::outside:
        out.outside = echo.seen;
        break;
    }
    maybe_up(now, out);
  });
}

void Path::on_good(TimePoint now, const Sent& sent, Endpoint seen) {
  good_at_ = std::max(good_at_, sent.at);
  answered_at_ = silent_from_ = now;
  unanswered_ = 0;
  note_beat(false);
  if (state_ == State::up) heartbeat_at_ = next_heartbeat();
  round_trip_ = now - sent.at;
  translated_ = seen.port != config_.port;
  if (state_ == State::up && now - up_since_ >= kSettled) back_off_ = kBackOffMin;
  // The MTU search starts once the path carries anything.
  if (state_ != State::probing || ++echoes_ != 1) return;
  // Relays carry the frames until a direct path is up.
  if (config_.direct) return mtu_.start_at_ceiling(now, now - sent.at);
  mtu_.start(now);
}

// A direct path counts as lost sooner, so its heartbeats are twice as many.
Duration Path::heartbeat_interval() const {
  return Duration(kHeartbeatUp) / (config_.direct ? 2 : 1);
}

TimePoint Path::next_heartbeat() const {
  if (pace_ != Pace::resting) return overlay::next_beat(good_at_, heartbeat_interval());
  // The next multiple of the interval, so that the pause is never longer than one interval.
  return good_at_ - good_at_.time_since_epoch() % kHeartbeatResting + kHeartbeatResting;
}

void Path::note_beat(bool lost) {
  lost_beats_ = lost_beats_ << 1 | (lost ? 1 : 0);
  beats_ = std::min(beats_ + 1, kBeatsMax);
}

std::optional<unsigned> Path::lost_percent() const {
  if (!up() || beats_ < kBeatsMin) return std::nullopt;
  const std::uint64_t counted = lost_beats_ << (kBeatsMax - beats_);
  return 100U * static_cast<unsigned>(std::popcount(counted)) / beats_;
}

void Path::look_outside(TimePoint now, TunnelEffects& out) {
  if (state_ != State::probing && state_ != State::up) return;
  // The receiver must not take it for the port that we want to be answered at.
  send(now, {.purpose = Purpose::outside, .stream = next_stream()}, false, out);
  out.probes.back().way.direct = true;
}

void Path::on_path_mtu(TimePoint now, int mtu, TunnelEffects& out) {
  watch(out, [&] { mtu_.on_too_big(now, mtu); });
}

void Path::on_deadline(TimePoint now, TunnelEffects& out) {
  while (!sent_.empty() && now - sent_.front().at > kSentAgeMax) {
    // Those from before the path came up were lost for certain.
    if (sent_.front().purpose == Purpose::heartbeat && sent_.front().at >= up_since_) {
      note_beat(true);
    }
    sent_.pop_front();
  }
  if (state_ == State::down && retry_at_ && *retry_at_ <= now) return begin_probing(now, out);
  if (state_ != State::probing && state_ != State::up) return;
  if (heartbeat_at_ && *heartbeat_at_ <= now) {
    send_heartbeat(now, out);
    mtu_.hasten(now, kWithHeartbeat);
    ports_.hasten(now, kWithHeartbeat);
  }
  run_checks(now, out);
  if (const auto lost = lost_at(); lost && *lost <= now) go_down(now, out);
}

void Path::run_checks(TimePoint now, TunnelEffects& out) {
  watch(out, [&] {
    std::vector<int> sizes;
    if (!mtu_paused()) mtu_.on_deadline(now, sizes);
    for (const int size : sizes)
      send(now, {.purpose = Purpose::size, .stream = next_stream(), .size = size}, true, out);
    maybe_up(now, out);
    std::vector<std::uint8_t> streams;
    if (!ports_paused()) ports_.on_deadline(now, streams);
    for (const std::uint8_t stream : streams)
      send(now, {.purpose = Purpose::port, .stream = stream}, false, out);
  });
}

std::optional<TimePoint> Path::next_deadline() const {
  switch (state_) {
    case State::idle:
      return std::nullopt;
    case State::down:
      return retry_at_;
    case State::probing:
    case State::up:
      break;
  }
  auto next = earliest(heartbeat_at_, lost_at());
  if (!mtu_paused()) next = earliest(next, mtu_.next_deadline());
  return ports_paused() ? next : earliest(next, ports_.next_deadline());
}

std::string Path::trouble() const {
  const std::string port =
      "UDP " + std::to_string(config_.port) + (remote_.ip.is_ipv4() ? "" : " over IPv6");
  switch (state_) {
    case State::up:
      return "";
    case State::idle:
      if (!ready_) return "";
      return "no datagram has come from the peer: is " + port + " open on this host?";
    case State::probing:
    case State::down:
      break;
  }
  if (echoes_ > 0 && state_ == State::probing && !mtu_.known()) {
    return "packets of " + std::to_string(MtuSearch::kFloor) + " bytes do not arrive at " +
           remote_.text();
  }
  return "no answer over UDP from " + remote_.text() + ": is " + port + " open both ways?";
}

std::optional<TimePoint> Path::retry() const {
  return state_ == State::down ? retry_at_ : std::nullopt;
}

}  // namespace weft::swift
