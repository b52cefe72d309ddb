// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/nat/hole_punch.h"

#include <algorithm>
#include <utility>

namespace weft::swift {
namespace {

bool is_answer(const Probe& probe) {
  return probe.kind == ProbeKind::echo || probe.kind == ProbeKind::mtu_echo;
}

// Both routers' outside addresses are in one /24, so probably no router is between them.
bool on_one_segment(const Candidates& ours, Endpoint theirs) {
  const auto other = theirs.ip.ipv4();
  return other && std::ranges::any_of(ours.outside(), [&](const Endpoint& own) {
           const auto address = own.ip.ipv4();
           return address && *address != *other && (address->value ^ other->value) >> 8 == 0;
         });
}

}  // namespace

HolePunch::HolePunch(bool asks, PathConfig path) : asks_(asks), path_config_(std::move(path)) {
  path_config_.direct = true;
}

void HolePunch::set_in_use(bool in_use, HolePunchEffects& out) {
  if (std::exchange(in_use_, in_use) == in_use || !asks_) return;
  if (in_use_ && state_ == State::idle) return look(out);
  // The other end notices the silence.
  if (in_use_ || state_ == State::waits) return;
  if (up()) back_off_ = kBackOffMin;
  if (path_) drop_path(out);
  state_ = State::idle;
  deadline_.reset();
}

void HolePunch::on_traffic(TimePoint now) {
  busy_until_ = now + kBusyFor;
  if (path_) path_->set_pace(now, Pace::busy);
}

void HolePunch::look(HolePunchEffects& out) {
  if (path_) drop_path(out);
  theirs_.clear();
  state_ = State::looking;
  deadline_.reset();
  out.look = true;
}

void HolePunch::on_own_addresses(TimePoint now, const OwnAddresses& own, HolePunchEffects& out) {
  if (state_ != State::looking) return;
  const std::uint64_t attempt = asks_ ? ours_.number + 1 : asked_.number;
  ours_ = own.candidates();
  ours_.number = attempt;
  ours_.answer = !asks_;
  if (asks_) {
    state_ = State::asked;
    tries_ = 0;
    opened_ = false;
    return ask(now, out);
  }
  theirs_ = own.worth_trying(asked_);
  named_ = asked_;
  state_ = State::punching;
  opened_ = false;
  open_router(out);
  out.candidates = ours_;
  deadline_ = now + kPunchAgain;
  until_ = now + kPunchFor;
}

void HolePunch::ask(TimePoint now, HolePunchEffects& out) {
  out.candidates = ours_;
  ++tries_;
  deadline_ = now + kAskAgain;
}

void HolePunch::on_candidates(TimePoint now, const Candidates& theirs, const OwnAddresses& own,
                              HolePunchEffects& out) {
  if (theirs.answer) return on_answer(now, theirs, own, out);
  if (!asks_) on_ask(now, theirs, out);
}

void HolePunch::on_ask(TimePoint now, const Candidates& theirs, HolePunchEffects& out) {
  if (asked_at_ && theirs.number == asked_.number) {
    if (state_ != State::punching) return;
    if (may_be_adjacent()) open_router(out);
    out.candidates = ours_;  // the answer was lost, or the other host has opened its router
    return;
  }
  // However often a member asks, it does not make us send more than its due.
  const bool soon = asked_at_ && !met_ && now - *asked_at_ < ask_pause_;
  if (soon || theirs.number < asked_.number) return;
  asked_ = theirs;
  asked_at_ = now;
  ask_pause_ = met_ ? kBackOffAfterLoss : std::min(2 * ask_pause_, Duration(kBackOffMin));
  met_ = false;
  look(out);
}

void HolePunch::on_answer(TimePoint now, const Candidates& theirs, const OwnAddresses& own,
                          HolePunchEffects& out) {
  if (theirs.number != ours_.number) return;
  // The second answer says that both routers are open.
  if (state_ == State::probing && std::exchange(opened_, false)) return probe_all(now, out);
  if (!awaits(now, State::asked)) return;
  named_ = theirs;
  for (const Endpoint address : own.worth_trying(theirs)) {
    if (std::ranges::find(theirs_, address) == theirs_.end()) theirs_.push_back(address);
  }
  if (theirs_.size() > kAddressesMax) theirs_.resize(kAddressesMax);
  if (theirs_.empty()) return fail(now, "it knows no public address of its own", out);
  // A router may drop the IP option. Once ours is open, the other host can do without it.
  if (state_ == State::asked && !opened_ && may_be_adjacent()) {
    open_router(out);
    ask(now, out);
    // Probing must not depend on a second answer: the opening packets may already get through.
    state_ = State::probing;
    until_ = now + kProbeFor;
    return;
  }
  state_ = State::probing;
  until_ = now + kProbeFor;
  probe_all(now, out);
}

bool HolePunch::may_be_adjacent() const {
  return std::ranges::any_of(theirs_, [this](Endpoint to) { return on_one_segment(ours_, to); });
}

void HolePunch::open_router(HolePunchEffects& out) {
  punch(kPunchTimesToLive.at(punch_choice_), out);
  opened_ = true;
}

void HolePunch::probe_all(TimePoint now, HolePunchEffects& out) {
  punch(0, out);
  deadline_ = std::min(now + kProbeEvery, until_);
}

void HolePunch::punch(std::uint8_t time_to_live, HolePunchEffects& out) {
  for (const Endpoint address : theirs_)
    heartbeat(address, time_to_live, out);
}

void HolePunch::heartbeat(Endpoint to, std::uint8_t time_to_live, HolePunchEffects& out) {
  const std::size_t streams = std::max<std::size_t>(path_config_.stream_ports.size(), 1);
  ++number_;
  // Those that open our router leave by the worker that names our addresses, and so before these.
  const bool opens = time_to_live != 0;
  // Some routers drop all packets with IP options, so later attempts do without.
  const bool adjacent = opens && !opened_ && punch_choice_ == 0 && on_one_segment(ours_, to);
  out.punches.push_back(
      {.stream = opens ? kNamingStream : static_cast<std::uint8_t>(number_ % streams),
       .probe = {.main_port = true, .number = number_},
       .way = {
           .to = to, .direct = true, .time_to_live = time_to_live, .first_hop_only = adjacent}});
}

void HolePunch::on_probe(TimePoint now, std::uint8_t stream, Endpoint from, const Probe& probe,
                         HolePunchEffects& out) {
  const auto on_path = [&](TunnelEffects& effects) {
    path_->on_probe(now, stream, from, probe, effects);
  };
  if (path_) return with_path(now, from, out, on_path);
  if (awaits(now, State::probing) && probe.kind == ProbeKind::echo)
    return open_path(now, from, out);
  if (probe.kind != ProbeKind::heartbeat) return;
  if (awaits(now, State::punching) && probe.main_port && probe.number != 0) {
    open_path(now, {}, out);
    return with_path(now, from, out, on_path);
  }
  if (state_ == State::asked || state_ == State::probing) on_stranger(stream, from, probe, out);
}

// Its router may give this way another port than those that its neighbours saw.
void HolePunch::on_stranger(std::uint8_t stream, Endpoint from, const Probe& probe,
                            HolePunchEffects& out) {
  const std::size_t streams = std::max<std::size_t>(path_config_.stream_ports.size(), 1);
  out.punches.push_back(
      {.stream = static_cast<std::uint8_t>(stream % streams),
       .probe = {.kind = ProbeKind::echo, .main_port = true, .number = probe.number, .seen = from},
       .way = {.to = from, .direct = true}});
  const bool known = std::ranges::find(theirs_, from) != theirs_.end();
  if (known || theirs_.size() >= kAddressesMax) return;
  theirs_.push_back(from);
  if (state_ == State::probing) heartbeat(from, 0, out);
}

void HolePunch::open_path(TimePoint now, Endpoint remote, HolePunchEffects& out) {
  PathConfig config = path_config_;
  config.remote = remote;
  config.last_number = number_;
  path_.emplace(std::move(config));
  state_ = State::path;
  late_until_ = {};
  deadline_.reset();
  up_since_.reset();
  busy_until_ = now + kBusyFor;
  with_path(now, remote, out,
            [&](TunnelEffects& effects) { path_->set_ready(now, true, effects); });
}

template <class Input>
void HolePunch::with_path(TimePoint now, Endpoint from, HolePunchEffects& out, Input input) {
  // The last frame may have been lost, so the heartbeat after it must be answered first.
  if (now >= busy_until_ && path_->answered()) path_->set_pace(now, Pace::resting);
  TunnelEffects effects;
  input(effects);
  for (ProbeOut& probe : effects.probes) {
    probe.way.to = is_answer(probe.probe) ? from : path_->remote();
    probe.way.direct = true;
    out.probes.push_back(probe);
  }
  out.spec_changed |= effects.spec_changed;
  number_ = std::max(number_, path_->last_number());
  if (path_->up() && !up_since_) {
    up_since_ = now;
    met_ = true;
    trouble_.clear();
    ++out.made;
    out.log.push_back({.level = LogLevel::info, .text = "direct path to " + remote().text()});
  }
  if (path_->retry()) end_path(now, out);
}

void HolePunch::drop_path(HolePunchEffects& out) {
  path_.reset();
  up_since_.reset();
  out.spec_changed = true;
}

void HolePunch::end_path(TimePoint now, HolePunchEffects& out) {
  const Endpoint to = path_->remote();
  const auto since = up_since_;
  drop_path(out);
  if (!since) return fail(now, why_nothing_came(), out);
  if (in_use_) {
    ++out.lost;
    out.log.push_back({.level = LogLevel::info,
                       .text = "no more replies on the direct path to " + to.text() +
                               ": falling back to relays"});
  }
  const bool settled = now - *since >= kSettled;
  if (!std::exchange(lost_before_, true) || settled) back_off_ = kBackOffAfterLoss;
  if (asks_ && in_use_ && (settled || !hurried_)) {
    hurried_ = true;
    return look(out);
  }
  std::string why = "the direct path to " + to.text() + " was lost";
  if (asks_) return rest(now, std::move(why));
  state_ = State::idle;  // the other host seeks it again
  trouble_ = in_use_ ? std::move(why) : std::string();
  retry_at_.reset();
}

void HolePunch::refuse(TimePoint now, std::string why, HolePunchEffects& out) {
  if (path_) drop_path(out);
  rest(now, std::move(why));
}

void HolePunch::fail(TimePoint now, std::string why, HolePunchEffects& out) {
  ++out.failed;
  rest(now, std::move(why));
}

void HolePunch::time_out(TimePoint now, std::string why, HolePunchEffects& out) {
  timed_out_in_ = state_;
  fail(now, std::move(why), out);
  late_until_ = now + kLateRepliesFor;
}

bool HolePunch::awaits(TimePoint now, State state) const {
  return state_ == state || (!under_way() && timed_out_in_ == state && now < late_until_);
}

void HolePunch::rest(TimePoint now, std::string why) {
  late_until_ = {};
  trouble_ = std::move(why);
  theirs_.clear();
  state_ = asks_ ? State::waits : State::idle;
  hurried_ = false;
  // Both hosts count, so that either can tell.
  retry_at_ = now + back_off_;
  back_off_ = std::min(2 * back_off_, Duration(kBackOffMax));
  deadline_ = asks_ ? retry_at_ : std::nullopt;
}

std::string HolePunch::why_nothing_came() const {
  if (lacks_public_address(named_, ours_)) return "it knows no public address of its own";
  if (lacks_public_address(ours_, named_)) return "this host knows no public address of its own";
  if (!keeps_port(ours_)) return "our NAT sends from another port";
  if (!keeps_port(named_)) return "its NAT sends from another port";
  return "no datagram gets through between the two";
}

void HolePunch::on_path_mtu(TimePoint now, int mtu, HolePunchEffects& out) {
  if (!path_) return;
  with_path(now, remote(), out,
            [&](TunnelEffects& effects) { path_->on_path_mtu(now, mtu, effects); });
}

void HolePunch::on_deadline(TimePoint now, HolePunchEffects& out) {
  if (path_) {
    return with_path(now, remote(), out,
                     [&](TunnelEffects& effects) { path_->on_deadline(now, effects); });
  }
  if (!deadline_ || now < *deadline_) return;
  switch (state_) {
    case State::asked:
      if (tries_ < kAsks) return ask(now, out);
      return time_out(now, "it does not answer through the relays", out);
    case State::probing:
      if (now < until_) return probe_all(now, out);
      return time_out(now, why_nothing_came(), out);
    case State::punching:
      if (now >= until_) {
        punch_choice_ = (punch_choice_ + 1) % kPunchTimesToLive.size();
        return time_out(now, why_nothing_came(), out);
      }
      punch(0, out);
      deadline_ = std::min(now + kPunchEvery, until_);
      return;
    case State::waits:
      if (in_use_) return look(out);
      state_ = State::idle;
      return deadline_.reset();
    case State::idle:
    case State::looking:
    case State::path:
      return deadline_.reset();
  }
}

std::optional<TimePoint> HolePunch::next_deadline() const {
  return path_ ? path_->next_deadline() : deadline_;
}

std::string HolePunch::trouble() const {
  if (under_way()) return "trying to establish a direct path";
  if (trouble_.empty() && in_use_) return "the other host has not asked for a direct path";
  return trouble_;
}

}  // namespace weft::swift
