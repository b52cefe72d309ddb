// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/nat/pairs.h"

#include <algorithm>
#include <utility>

namespace weft::swift {

Pairs::Pairs(Config config, Rng& rng)
    : config_(std::move(config)),
      rng_(rng),
      own_(config_.direct ? config_.direct->port : std::uint16_t{0},
           config_.direct ? config_.direct->pods : std::vector<IpNet>(),
           config_.direct ? config_.direct->families : SocketFamilies{}) {}

template <class Input>
void Pairs::run(TimePoint now, Entries::iterator at, Effects& out, Input input) {
  const PeerName peer = at->first;
  Pair& pair = *at->second.pair;
  const bool was_ready = pair.ready();
  const std::uint32_t index = pair.index();
  PairEffects effects;
  input(pair, effects);
  for (Bytes& message : effects.messages)
    out.messages.push_back({.to = peer, .payload = std::move(message)});
  if (effects.spec_changed) {
    unpublished_.insert(peer);
    out.spec_changed |= !was_ready || pair.index() != index;
    const auto count = static_cast<Duration::rep>(pairs_.size());
    publish_at_ = earliest(publish_at_, now + count * Duration(kSpecDelayPerPair));
  }
  if (effects.hole_punch.look) looking_.insert(peer);
  take(now, peer, pair.index(), effects.hole_punch, out);
  if (pair.idle(now)) {
    erase(at);
    return;
  }
  const bool has_path = pair.hole_punch() != nullptr && pair.hole_punch()->under_way();
  list(peer, at->second,
       {.deadline = pair.next_deadline(),
        .path_used_at = has_path ? std::optional(at->second.used_at) : std::nullopt,
        .indices = pair.indices()});
}

template <class Input>
void Pairs::with(TimePoint now, PeerName peer, Effects& out, Input input) {
  const auto at = find_or_make(now, peer);
  if (at == pairs_.end()) return;
  run(now, at, out, input);
  if (config_.direct && paths_.size() > config_.direct->paths_max) evict_path(now, out);
}

template <class Input>
void Pairs::with_index(TimePoint now, std::uint32_t index, Effects& out, Input input) {
  const auto at = by_index_.lower_bound({index, PeerName{}});
  if (at != by_index_.end() && at->first == index) with(now, at->second, out, input);
}

void Pairs::list(PeerName peer, Entry& entry, const Entry::Listed& listed) {
  const auto move = [peer](auto& index, const auto& from, const auto& to) {
    if (from == to) return;
    if (from) index.erase({*from, peer});
    if (to) index.emplace(*to, peer);
  };
  const Entry::Listed before = std::exchange(entry.listed, listed);
  move(deadlines_, before.deadline, listed.deadline);
  move(paths_, before.path_used_at, listed.path_used_at);
  if (before.indices == listed.indices) return;
  // An index can change from one place to the other, so all leave before any returns.
  for (const auto& index : before.indices) {
    if (index) by_index_.erase({*index, peer});
  }
  for (const auto& index : listed.indices) {
    if (index) by_index_.emplace(*index, peer);
  }
}

Pairs::Entries::iterator Pairs::erase(Entries::iterator at) {
  list(at->first, at->second, {});
  return pairs_.erase(at);
}

// This may be the new path itself, if the other host only seeks again what was evicted.
void Pairs::evict_path(TimePoint now, Effects& out) {
  run(now, pairs_.find(paths_.begin()->second), out, [&](Pair& pair, auto& effects) {
    const std::string count = std::to_string(config_.direct->paths_max);
    pair.refuse_path(now, "this host has " + count + " direct paths already", effects);
  });
}

void Pairs::take(TimePoint now, PeerName peer, std::uint32_t index, HolePunchEffects& hole_punch,
                 Effects& out) {
  for (const ProbeOut& punch : hole_punch.punches) {
    if (punches_.take(now)) out.probes.push_back({.pair = index, .probe = punch});
  }
  for (const ProbeOut& probe : hole_punch.probes)
    out.probes.push_back({.pair = index, .probe = probe});
  if (hole_punch.candidates) {
    out.namings.push_back({.pair = index, .candidates = *hole_punch.candidates});
  }
  for (LogLine& line : hole_punch.log) {
    line.component = "swift";
    line.peer = peer.text();
    out.log.push_back(std::move(line));
  }
  // Neighbours that are being asked already will do.
  out.look |= hole_punch.look && !own_.waiting();
  path_counters_.made += hole_punch.made;
  path_counters_.failed += hole_punch.failed;
  path_counters_.lost += hole_punch.lost;
}

std::optional<PathConfig> Pairs::direct_with(const gossip::Signer& host) const {
  if (!config_.direct || (host.abilities & gossip::Signer::kDirectPaths) == 0) return std::nullopt;
  return PathConfig{.port = config_.direct->port,
                    .stream_ports = config_.direct->stream_ports,
                    .route_mtu = config_.direct->route_mtu};
}

const Pair* Pairs::find(PeerName peer) const {
  const auto found = pairs_.find(peer);
  return found == pairs_.end() ? nullptr : found->second.pair.get();
}

Pairs::Entries::iterator Pairs::find_or_make(TimePoint now, PeerName peer) {
  if (const auto found = pairs_.find(peer); found != pairs_.end()) return found;
  const auto host = hosts_.find(peer);
  if (host == hosts_.end() || pairs_.size() >= kPairsMax) return pairs_.end();
  auto made = Pair::make({.us = config_.us,
                          .them = peer,
                          .host = config_.host,
                          .their_key = host->second.key,
                          .aeads = config_.aeads,
                          .rekey_interval = config_.rekey_interval,
                          .direct = direct_with(host->second)},
                         rng_);
  if (!made) return pairs_.end();
  return pairs_.emplace(peer, Entry{.pair = std::move(*made), .used_at = now}).first;
}

bool Pairs::set_hosts(std::map<PeerName, gossip::Signer> hosts, const Membership& is_member) {
  for (const auto& [peer, host] : hosts_) {
    if (!hosts.contains(peer) && has_path(peer) && is_member && is_member(peer, host.key)) {
      hosts.emplace(peer, host);
    }
  }
  const std::size_t before = pairs_.size();
  for (auto at = pairs_.begin(); at != pairs_.end();) {
    const auto host = hosts.find(at->first);
    // A revoked host stays in the topology for some seconds.
    const bool stays = host != hosts.end() && host->second == hosts_.at(at->first) &&
                       (!is_member || is_member(at->first, host->second.key));
    at = stays ? std::next(at) : erase(at);
  }
  if (pairs_.size() == before && hosts == hosts_) return false;
  hosts_ = std::move(hosts);
  return true;
}

bool Pairs::on_restarted(TimePoint now, PeerName peer) {
  // The topology takes up to this long to show a restart, so younger keys may be the new run's.
  constexpr std::chrono::seconds kNewsDelay{3};
  const auto at = pairs_.find(peer);
  if (at == pairs_.end() || !at->second.pair->is_older_than(now - kNewsDelay)) return false;
  erase(at);
  return true;
}

std::size_t Pairs::hold(TimePoint now, PeerName to, ByteView frame, Effects& out) {
  auto& waiting = held_[to];
  std::size_t dropped = 0;
  if (waiting.size() >= kHeldMax) {
    held_bytes_ -= waiting.front().frame.size();
    waiting.pop_front();
    ++dropped;
  }
  if (held_bytes_ + frame.size() <= kHeldBytesMax) {
    held_bytes_ += frame.size();
    waiting.push_back({.until = now + kHeldFor, .frame = to_bytes(frame)});
  } else {
    ++dropped;
  }
  if (waiting.empty()) held_.erase(to);
  with(now, to, out, [now](Pair& pair, auto& effects) { pair.want(now, effects); });
  return dropped;
}

void Pairs::on_message(TimePoint now, PeerName from, ByteView payload, Effects& out) {
  if (!heard_.take(now)) return;
  with(now, from, out, [&](Pair& pair, auto& effects) { pair.on_message(now, payload, effects); });
}

void Pairs::on_published(std::uint64_t version) {
  publish_at_.reset();
  for (const PeerName peer : std::exchange(unpublished_, {})) {
    const auto at = pairs_.find(peer);
    if (at == pairs_.end()) continue;
    at->second.pair->on_published(version);
    unapplied_.emplace(version, peer);
  }
}

void Pairs::on_applied(TimePoint now, std::uint64_t version, Effects& out) {
  while (!unapplied_.empty() && unapplied_.begin()->first <= version) {
    const PeerName peer = unapplied_.extract(unapplied_.begin()).value().second;
    if (!pairs_.contains(peer)) continue;
    with(now, peer, out, [&](Pair& p, auto& effects) { p.on_applied(now, version, effects); });
  }
}

void Pairs::on_traffic(TimePoint now, PeerName peer, Effects& out) {
  const auto at = pairs_.find(peer);
  if (at == pairs_.end()) return;
  at->second.used_at = now;
  run(now, at, out, [now](Pair& pair, auto&) { pair.on_traffic(now); });
}

void Pairs::on_event(TimePoint now, const Event& event, Effects& out) {
  if (const auto* first = std::get_if<FirstOfEpoch>(&event)) {
    with_index(now, first->tunnel, out, [&](Pair& pair, auto& effects) {
      pair.on_first_of_epoch(now, first->tunnel, first->epoch, effects);
    });
  } else if (const auto* unknown = std::get_if<UnknownKeys>(&event)) {
    with(now, unknown->peer, out,
         [now](Pair& pair, auto& effects) { pair.on_unknown_keys(now, effects); });
  } else if (const auto* used = std::get_if<FirstFrame>(&event)) {
    with_index(now, used->tunnel, out, [&](Pair& pair, auto& effects) {
      pair.on_used(now, used->tunnel, used->epoch, effects);
      // For a host that only sends to us, this is the only report of use.
      pairs_.at(pair.peer()).used_at = now;
    });
  } else if (const auto* high = std::get_if<CounterHigh>(&event)) {
    with_index(now, high->tunnel, out, [&](Pair& pair, auto& effects) {
      pair.on_counter_high(now, high->tunnel, high->epoch, effects);
    });
  } else if (const auto* probe = std::get_if<ProbeReceived>(&event)) {
    with_index(now, probe->tunnel, out,
               [&](Pair& pair, auto& effects) { pair.on_probe(now, *probe, effects); });
  } else if (const auto* named = std::get_if<CandidatesReceived>(&event)) {
    with_index(now, named->tunnel, out,
               [&](Pair& pair, auto& effects) { pair.on_candidates(now, *named, own_, effects); });
  }
}

void Pairs::on_asked(TimePoint now, std::size_t asked, std::vector<IpAddr> local, Effects& out) {
  own_.on_asked(now, asked, std::move(local));
  name_addresses(now, out);
}

void Pairs::on_seen(TimePoint now, Endpoint seen, Effects& out) {
  own_.on_seen(seen);
  name_addresses(now, out);
}

// To all hosts that are waiting for them.
void Pairs::name_addresses(TimePoint now, Effects& out) {
  out.look |= own_.take_retry(now);
  if (!own_.take_complete(now)) return;
  for (const PeerName peer : std::exchange(looking_, {})) {
    if (!pairs_.contains(peer)) continue;
    with(now, peer, out, [&](Pair& p, auto& effects) { p.on_own_addresses(now, own_, effects); });
  }
}

void Pairs::on_path_mtu(TimePoint now, std::uint32_t index, int mtu, Effects& out) {
  with_index(now, index, out,
             [&](Pair& pair, auto& effects) { pair.on_path_mtu(now, mtu, effects); });
}

std::size_t Pairs::on_deadline(TimePoint now, Effects& out) {
  std::size_t dropped = 0;
  for (auto it = held_.begin(); it != held_.end();) {
    auto& waiting = it->second;
    for (; !waiting.empty() && waiting.front().until <= now; ++dropped) {
      held_bytes_ -= waiting.front().frame.size();
      waiting.pop_front();
    }
    it = waiting.empty() ? held_.erase(it) : std::next(it);
  }
  if (now >= next_turn_) run_due(now, out);
  name_addresses(now, out);
  if (publish_at_ && *publish_at_ <= now) {
    publish_at_.reset();
    out.spec_changed = true;
  }
  return dropped;
}

void Pairs::run_due(TimePoint now, Effects& out) {
  std::vector<PeerName> due;
  for (const auto& [deadline, peer] : deadlines_) {
    if (deadline > now || due.size() == kDuePerTurn) break;
    due.push_back(peer);
  }
  if (due.size() == kDuePerTurn) next_turn_ = now + kTurnEvery;
  for (const PeerName peer : due)
    with(now, peer, out, [&](Pair& p, auto& effects) { p.on_deadline(now, effects, stretch_); });
}

std::optional<TimePoint> Pairs::next_deadline() const {
  std::optional<TimePoint> next = earliest(own_.next_deadline(), publish_at_);
  for (const auto& [peer, waiting] : held_)
    next = earliest(next, waiting.front().until);
  return deadlines_.empty() ? next
                            : earliest(next, std::max(next_turn_, deadlines_.begin()->first));
}

std::vector<TunnelSpec> Pairs::spec() const {
  std::vector<TunnelSpec> all;
  all.reserve(pairs_.size());
  for (const auto& [peer, entry] : pairs_)
    entry.pair->append_to(all);
  return all;
}

bool Pairs::ready(PeerName peer) const {
  const Pair* pair = find(peer);
  return pair != nullptr && pair->ready();
}

std::string Pairs::trouble(PeerName peer) const {
  const Pair* pair = find(peer);
  return pair == nullptr ? std::string() : pair->trouble();
}

const HolePunch* Pairs::hole_punch(PeerName peer) const {
  const Pair* pair = find(peer);
  return pair == nullptr ? nullptr : pair->hole_punch();
}

std::optional<std::uint32_t> Pairs::epoch(PeerName peer) const {
  const Pair* pair = find(peer);
  return pair == nullptr ? std::nullopt : pair->epoch();
}

}  // namespace weft::swift
