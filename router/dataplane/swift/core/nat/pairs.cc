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
void Pairs::with(TimePoint now, PeerName peer, Effects& out, Input input) {
  Pair* pair = find_or_make(peer);
  if (pair == nullptr) return;
  PairEffects effects;
  input(*pair, effects);
  if (effects.hole_punch.look && paths() > kPathsMax) {
    effects.hole_punch.look = false;
    pair->refuse_path(now, "this host has " + std::to_string(kPathsMax) + " direct paths already",
                      effects);
  }
  for (Bytes& message : effects.messages)
    out.messages.push_back({.to = peer, .payload = std::move(message)});
  out.spec_changed |= effects.spec_changed;
  take(now, peer, pair->index(), effects.hole_punch, out);
}

template <class Input>
void Pairs::with_index(TimePoint now, std::uint32_t index, Effects& out, Input input) {
  const auto at = std::ranges::find_if(
      pairs_, [index](const auto& entry) { return entry.second->has_index(index); });
  if (at != pairs_.end()) with(now, at->first, out, input);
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

std::size_t Pairs::paths() const {
  return static_cast<std::size_t>(std::ranges::count_if(pairs_, [](const auto& entry) {
    return entry.second->hole_punch() != nullptr && entry.second->hole_punch()->under_way();
  }));
}

std::optional<PathConfig> Pairs::direct_with(const gossip::Signer& host) const {
  if (!config_.direct || (host.abilities & gossip::Signer::kDirectPaths) == 0) return std::nullopt;
  return PathConfig{.port = config_.direct->port,
                    .stream_ports = config_.direct->stream_ports,
                    .mtu_ceiling = config_.direct->mtu_ceiling};
}

Pair* Pairs::find_or_make(PeerName peer) {
  if (const auto found = pairs_.find(peer); found != pairs_.end()) return found->second.get();
  const auto host = hosts_.find(peer);
  if (host == hosts_.end() || pairs_.size() >= kPairsMax) return nullptr;
  auto made = Pair::make({.us = config_.us,
                          .them = peer,
                          .host = config_.host,
                          .their_key = host->second.key,
                          .aeads = config_.aeads,
                          .rekey_interval = config_.rekey_interval,
                          .direct = direct_with(host->second)},
                         rng_);
  if (!made) return nullptr;
  return pairs_.emplace(peer, std::move(*made)).first->second.get();
}

bool Pairs::set_hosts(std::map<PeerName, gossip::Signer> hosts, const Membership& is_member) {
  for (const auto& [peer, host] : hosts_) {
    if (!hosts.contains(peer) && has_path(peer) && is_member && is_member(peer, host.key)) {
      hosts.emplace(peer, host);
    }
  }
  const std::size_t ended = std::erase_if(pairs_, [&](const auto& entry) {
    const auto now = hosts.find(entry.first);
    if (now == hosts.end() || now->second != hosts_.at(entry.first)) return true;
    // A revoked host stays in the topology for some seconds.
    return is_member && !is_member(entry.first, now->second.key);
  });
  if (ended == 0 && hosts == hosts_) return false;
  hosts_ = std::move(hosts);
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
  for (const auto& [peer, pair] : pairs_)
    pair->on_published(version);
}

void Pairs::on_applied(TimePoint now, std::uint64_t version, Effects& out) {
  for (const auto& [peer, pair] : pairs_) {
    with(now, peer, out, [&](Pair& p, auto& effects) { p.on_applied(now, version, effects); });
  }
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
  if (!own_.take_complete(now)) return;
  for (const auto& [peer, pair] : pairs_) {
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
  for (const auto& [peer, pair] : pairs_) {
    const auto due = pair->next_deadline();
    if (!due || *due > now) continue;
    with(now, peer, out, [now](Pair& p, auto& effects) { p.on_deadline(now, effects); });
  }
  name_addresses(now, out);
  std::erase_if(pairs_, [now](const auto& entry) { return entry.second->idle(now); });
  return dropped;
}

std::optional<TimePoint> Pairs::next_deadline() const {
  std::optional<TimePoint> next = own_.next_deadline();
  for (const auto& [peer, waiting] : held_)
    next = earliest(next, waiting.front().until);
  for (const auto& [peer, pair] : pairs_)
    next = earliest(next, pair->next_deadline());
  return next;
}

std::vector<TunnelSpec> Pairs::spec() const {
  std::vector<TunnelSpec> all;
  for (const auto& [peer, pair] : pairs_)
    pair->append_to(all);
  return all;
}

bool Pairs::ready(PeerName peer) const {
  const auto found = pairs_.find(peer);
  return found != pairs_.end() && found->second->ready();
}

std::string Pairs::trouble(PeerName peer) const {
  const auto found = pairs_.find(peer);
  return found == pairs_.end() ? std::string() : found->second->trouble();
}

const HolePunch* Pairs::hole_punch(PeerName peer) const {
  const auto found = pairs_.find(peer);
  return found == pairs_.end() ? nullptr : found->second->hole_punch();
}

std::optional<std::uint32_t> Pairs::epoch(PeerName peer) const {
  const auto found = pairs_.find(peer);
  return found == pairs_.end() ? std::nullopt : found->second->epoch();
}

}  // namespace weft::swift
