// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/tunnel/path.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/mix.h"
#include "router/dataplane/forwarding/heartbeat.h"

namespace weft::swift {
namespace {

// Probes whose answer may still come; an MTU search sends twenty at a time.
constexpr std::size_t kSentMax = 256;
constexpr std::chrono::seconds kSentAgeMax{10};
constexpr int kBatchProbeMax = 9216;
constexpr int kMtuWithoutRoute = 1500;
constexpr std::chrono::minutes kRouteReadEvery{1};
// The second port is tried so rarely that a NAT's entry for it expires in between.
constexpr unsigned kSecondPortEvery = 4;
// No frame waits for a resting direct path, and replacing it would add to an overload.
constexpr int kRestingDirectStretch = 8;
// Port tests ask for a copy of their echo only this often, because a stateless firewall may log it.
constexpr std::chrono::seconds kEchoCopyEvery{60};
constexpr std::chrono::seconds kEchoCopyFor{4};

std::string seconds_text(Duration d) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(d).count()) + " s";
}

}  // namespace

Path::Path(PathConfig config)
    : config_(std::move(config)),
      remote_(config_.remote),
      mtu_(kMtuWithoutRoute),
      ports_(config_.direct ? std::vector<std::uint16_t>() : config_.stream_ports),
      number_(config_.last_number) {}

void Path::read_route(TimePoint now) {
  route_read_at_ = now;
  const int mtu = config_.route_mtu ? config_.route_mtu(config_.local, remote_) : 0;
  if (mtu > 0) mtu_.set_ceiling(mtu);
}

std::optional<TimePoint> Path::lost_at() const {
  if (!up()) {
    if (unanswered_ < kProbingMax / kHeartbeatProbing) return std::nullopt;
    return silent_from_ + kProbingMax;
  }
  // The first heartbeat follows the last answer by up to one and a half intervals.
  if (unanswered_ <= (silence_max() - 3 * heartbeat_interval() / 2) / kHeartbeatAgain) {
    return std::nullopt;
  }
  const TimePoint latest = silent_from_ + kSilenceMaxCongested;
  if (quality_.congested()) return latest;
  const TimePoint sent_by = silent_from_ + kSilenceMaxLate;
  const TimePoint sent = owes_urgent() ? sent_by : std::min(needed_sent_at_, sent_by);
  // The urgent heartbeats need a round trip to be answered. A queue that already holds seconds of
  // data can grow by as much again.
  const Duration round_trip = round_trip_.value_or(Duration());
  return std::min(latest, std::max({silent_from_ + silence_max() + round_trip,
                                    silent_from_ + 4 * round_trip, sent + round_trip}));
}

// A direct path has a relay to fall back on, and an idle one carries no unicast frames.
bool Path::owes_urgent() const {
  return pace_ == Pace::busy && !config_.direct && urgent_sent_ < kUrgentNeeded;
}

// A host that runs late itself adds no more to its load than it must.
std::optional<TimePoint> Path::next_urgent() const {
  const bool unhurried = (stretch_ > 1 && !owes_urgent()) || is_resting_direct();
  if (!up() || unhurried || unanswered_ <= kOverdueAfter) return std::nullopt;
  // Paths that kept step would always lose a full queue's one free place to the first of them.
  const std::uint64_t ends =
      std::uint64_t{remote_.ip.last_32_bits().value} << 32U | config_.local.last_32_bits().value;
  const auto percent = static_cast<int>(50 + mix(mix(ends + remote_.port) ^ number_) % 100);
  const bool is_idle = pace_ != Pace::busy && quality_.clean();
  const Duration mean = is_idle ? kHeartbeatUrgentIdle : kHeartbeatUrgent;
  return std::max(silent_from_ + 2 * silence_max() / 3, heartbeat_sent_at_ + mean * percent / 100);
}

template <class Change>
void Path::watch(TunnelEffects& out, Change change) {
  const auto seen = [this] {
    return std::tuple(up(), mtu(), one_source_port(), no_batches(), remote_);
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
    batches_.stop();
  });
}

void Path::begin_probing(TimePoint now, TunnelEffects& out) {
  watch(out, [&] {
    state_ = State::probing;
    retry_at_.reset();
    echoes_ = 0;
    good_at_ = answered_at_ = silent_from_ = now;
    unanswered_ = urgent_sent_ = 0;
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
  idle_check_at_ = now + kCheckWatched;
  batches_.start(now);
  ports_.start(now);
  out.log.push_back(
      {.level = LogLevel::info,
       .text = "path is up: packets of " + std::to_string(mtu()) + " bytes to " + remote_.text() +
               (on_second_port_ ? ", from UDP port " + std::to_string(config_.second_port) +
                                      " because the usual one got no answer"
                                : "")});
}

// A NAT can keep a dead entry for one flow for as long as probes refresh it. A path that was up
// keeps its port: if that flow dies, the link is closed, and its successor starts here.
void Path::on_silence(TimePoint now, TunnelEffects& out) {
  if (was_up_ || config_.second_port == 0) return go_down(now, out);
  const bool second =
      !on_second_port_ && echoes_ == 0 && failed_attempts_++ % kSecondPortEvery == 0;
  out.spec_changed |= std::exchange(on_second_port_, second) != second;
  second ? begin_probing(now, out) : go_down(now, out);
}

void Path::go_down(TimePoint now, TunnelEffects& out) {
  const bool was_up = up();
  if (was_up && now - up_since_ >= kSettled) back_off_ = kBackOffMin;
  watch(out, [&] {
    state_ = State::down;
    heartbeat_at_.reset();
    mtu_.stop();
    ports_.stop();
    batches_.stop();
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
  const bool sized = what.size != 0;
  out.probes.push_back({.stream = what.stream,
                        .probe = {.kind = sized ? ProbeKind::mtu_probe : ProbeKind::heartbeat,
                                  .main_port = main_port,
                                  .number = what.number,
                                  .packet_size = static_cast<std::uint16_t>(what.size)}});
  if (what.purpose == Purpose::batch) out.probes.back().way.datagrams = BatchCheck::kDatagrams;
  if (what.purpose == Purpose::heartbeat) heartbeat_sent_at_ = now;
}

// One stream keeps the order, on which ProbeTrial relies.
void Path::send_round(TimePoint now, const ProbeRound& round, Purpose probe, Purpose control,
                      TunnelEffects& out) {
  if (round.sizes.empty()) return;
  const std::uint8_t stream = next_stream();
  const auto send_one = [&](Purpose purpose, int size) {
    send(now, {.purpose = purpose, .stream = stream, .size = size}, true, out);
  };
  for (const int size : round.sizes)
    send_one(probe, size);
  for (int i = 0; i < round.controls; ++i)
    send_one(control, round.control_size);
  if (round.controls > 0) send_one(probe, round.sizes.front());
}

void Path::send_heartbeat(TimePoint now, TunnelEffects& out) {
  // Heartbeats take turns over all streams, so that no worker can fail unnoticed.
  send(now, {.stream = next_stream()}, true, out);
  if (up() && unanswered_ == 0) quality_.on_sample_sent(number_);
  const int stretch = up() && is_resting_direct() ? kRestingDirectStretch : stretch_;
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
  // A full conntrack table evicts flows that never had a reply, and the frames in them are lost.
  if (!probe.main_port && probe.seen.port == from.port && from.ip == remote_.ip) {
    ProbeOut copy = out.probes.back();
    copy.way = {.to = from, .optional = true};
    out.probes.push_back(copy);
  }
}

void Path::on_echo(TimePoint now, const Probe& echo, TunnelEffects& out) {
  const auto at = std::ranges::find(sent_, echo.number, &Sent::number);
  if (at == sent_.end()) return;
  const Sent sent = *at;
  const bool sized = sent.size != 0;
  if (sized != (echo.kind == ProbeKind::mtu_echo) || sent.size != echo.packet_size) return;
  sent_.erase(at);
  if (state_ != State::probing && state_ != State::up) return;
  const bool had_batches = batches_.usable();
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
      case Purpose::size_control:
        mtu_.on_control(now, sent.at);
        break;
      case Purpose::batch:
        batches_.on_echo(now);
        break;
      case Purpose::batch_control:
        batches_.on_control(now, sent.at);
        break;
      case Purpose::outside:
        out.outside = echo.seen;
        break;
    }
    maybe_up(now, out);
  });
  if (!had_batches || batches_.usable()) return;
  out.log.push_back({.level = LogLevel::warning,
                     .text = "GSO batches to " + remote_.text() +
                             " are lost while single datagrams arrive, so datagrams are now sent "
                             "one by one; retrying every minute"});
}

void Path::on_good(TimePoint now, const Sent& sent, Endpoint seen) {
  good_at_ = std::max(good_at_, sent.at);
  answered_at_ = silent_from_ = now;
  unanswered_ = urgent_sent_ = 0;
  quality_.on_echo(sent.number, now - sent.at);
  // Behind a long queue, each late echo would otherwise cause another heartbeat.
  if (up()) heartbeat_at_ = std::max(next_heartbeat(), heartbeat_sent_at_ + kHeartbeatAgain);
  round_trip_ = now - sent.at;
  translated_ = seen.port != (on_second_port_ ? config_.second_port : config_.port);
  if (state_ == State::up && now - up_since_ >= kSettled) back_off_ = kBackOffMin;
  // The MTU search starts once the path carries anything.
  if (state_ != State::probing || ++echoes_ != 1) return;
  read_route(now);
  // Relays carry the frames until a direct path is up, and a returning path has an MTU meanwhile.
  if (config_.direct || was_up_) return mtu_.start_at_ceiling(now, now - sent.at);
  mtu_.start(now);
}

// A direct path counts as lost sooner, so its heartbeats are twice as many.
Duration Path::heartbeat_interval() const {
  return Duration(kHeartbeatUp) / (config_.direct ? 2 : 1);
}

TimePoint Path::next_heartbeat() const {
  // A lossy link does not rest, so that its status follows its repair.
  if (pace_ != Pace::resting || quality_.heavy_loss() || quality_.lasting_loss())
    return overlay::next_beat(good_at_, heartbeat_interval());
  // The next multiple of the interval, so that the pause is never longer than one interval.
  return good_at_ - good_at_.time_since_epoch() % kHeartbeatResting + kHeartbeatResting;
}

HeavyLoss Path::heavy_loss() const {
  if (quality_.heavy_loss()) return HeavyLoss::all_sizes;
  return mtu_.starved() ? HeavyLoss::full_size : HeavyLoss::none;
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
  while (!sent_.empty() && now - sent_.front().at > kSentAgeMax)
    sent_.pop_front();
  if (state_ == State::down && retry_at_ && *retry_at_ <= now) return begin_probing(now, out);
  if (state_ != State::probing && state_ != State::up) return;
  const auto send_urgent = [&] {
    if (const auto urgent = next_urgent(); !urgent || *urgent > now) return;
    send(now, {.stream = next_stream()}, true, out);
    if (owes_urgent()) needed_sent_at_ = now;
    ++urgent_sent_;
  };
  if (heartbeat_at_ && *heartbeat_at_ <= now) {
    send_heartbeat(now, out);
    mtu_.hasten(now, kWithHeartbeat);
    ports_.hasten(now, kWithHeartbeat);
    batches_.hasten(now, kWithHeartbeat);
  }
  send_urgent();
  const bool idle_check = pace_ == Pace::watched && now >= idle_check_at_;
  if (idle_check) idle_check_at_ = now + kCheckWatched;
  run_checks(now, idle_check, out);
  send_urgent();  // The checks may have brought the path up, with its heartbeats already overdue.
  if (const auto lost = lost_at(); lost && *lost <= now) on_silence(now, out);
}

void Path::run_checks(TimePoint now, bool even_if_idle, TunnelEffects& out) {
  watch(out, [&] {
    if (even_if_idle || !mtu_paused()) {
      if (mtu_.between_checks() && now - route_read_at_ >= kRouteReadEvery) read_route(now);
      send_round(now, mtu_.on_deadline(now, round_trip_.value_or(Duration())), Purpose::size,
                 Purpose::size_control, out);
    }
    if (!batches_paused()) {
      // The size of most datagrams: the MTU leaves room for peer names, which only relays need.
      const int size = std::min(mtu(), kBatchProbeMax) - static_cast<int>(kNamesSize);
      send_round(now, batches_.on_deadline(now, size), Purpose::batch, Purpose::batch_control, out);
    }
    maybe_up(now, out);
    std::vector<std::uint8_t> streams;
    if (even_if_idle || !ports_paused()) ports_.on_deadline(now, streams);
    const bool wants_copy = (now - up_since_) % kEchoCopyEvery < kEchoCopyFor;
    for (const std::uint8_t stream : streams) {
      send(now, {.purpose = Purpose::port, .stream = stream}, false, out);
      if (wants_copy) out.probes.back().probe.seen.port = config_.stream_ports[stream];
    }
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
  auto next = earliest(earliest(heartbeat_at_, next_urgent()), lost_at());
  if (!batches_paused()) next = earliest(next, batches_.next_deadline());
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
