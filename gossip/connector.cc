// SPDX-License-Identifier: Apache-2.0
#include "gossip/connector.h"

#include <algorithm>
#include <cctype>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/mix.h"

namespace weft::gossip {
namespace {

// Failed dials of a discovered address that are told: who is behind a router is dialled for ever.
constexpr std::uint64_t kTriesTold = 2;
// Of a target that stays dead, only one in so many failures is logged.
constexpr std::uint64_t kTriesPerLogLine = 16;
constexpr std::uint64_t kFailuresRanked = 3;
// Some proxies end every tunnel after a fixed time, which is no reason to back off.
constexpr Duration kTunnelLivedLong = std::chrono::seconds(5);

Duration random_below(Duration bound, Rng& rng) {
  return Duration(static_cast<Duration::rep>(rng.below(static_cast<std::uint64_t>(bound.count()))));
}

}  // namespace

Connector::Plan Connector::plan(TimePoint now, const Surroundings& around) {
  Plan plan;
  refresh_candidates(now, around);
  plan_lookups(now, plan);
  std::size_t dialling = 0;
  std::vector<TimePoint> turns;  // when each ends
  for (const auto& [to, candidate] : candidates_) {
    if (candidate.state != State::attempting) continue;
    ++dialling;
    const TimePoint end = candidate.dialed_at + kHandshakeTurn;
    if (end > now) turns.push_back(end);
  }
  std::set<Endpoint> dialled;
  for (const Endpoint to : due_candidates(now, around)) {
    if (turns.size() >= kHandshakesMax) break;
    Candidate& candidate = candidates_.at(to);
    if (!candidate.direct && dialling >= kDiallingMax) continue;
    if (candidate.paced && now < next_paced_) continue;
    if (candidate.paced) next_paced_ = now + kTargetInterval;
    ++dialling;
    turns.push_back(now + kHandshakeTurn);
    ++candidate.attempts;
    candidate.state = State::attempting;
    candidate.dialed_at = now;
    plan.dial.push_back(to);
    dialled.insert(to);
  }
  next_turn_ = turns.size() < kHandshakesMax ? TimePoint() : std::ranges::min(turns);
  for (auto& direct : directs_) {
    for (auto address : direct.addresses) {
      if (dialled.contains(address)) direct.fresh = false;
    }
  }
  return plan;
}

// Addresses that have failed least often come first, so that those that never answer cannot use up
// all turns. Among equals, the operator's targets do. Those that keep failing take turns.
std::vector<Endpoint> Connector::due_candidates(TimePoint now, const Surroundings& around) {
  const bool joined = around.is_unneeded && around.connections >= kJoinedConnections;
  std::vector<Endpoint> found;
  for (auto& [to, candidate] : candidates_) {
    if (candidate.state == State::waiting) {
      const bool discovered = around.discovered != nullptr && around.discovered->contains(to);
      candidate.paced = joined && candidate.direct && !discovered && !around.beside.contains(to);
      limit_back_off(now, to, candidate, around);
    }
    if (!due(candidate, now) || awaits_lookup(to)) continue;
    if (has_room(to, candidate, around)) {
      found.push_back(to);
      continue;
    }
    candidate.error =
        "connection limit (" + std::to_string(config_.conn_limit) + ") reached on this host";
    candidate.cause = LinkCause::other;
    candidate.at_limit = true;
    back_off(now, candidate.retry, false);
  }
  if (found.size() <= kHandshakesMax && !joined) return found;
  std::ranges::stable_sort(found, {}, [&](const Endpoint& to) {
    const Candidate& candidate = candidates_.at(to);
    const bool dead = candidate.failures >= kFailuresRanked;
    return std::tuple(std::min(candidate.failures, kFailuresRanked),
                      dead ? candidate.dialed_at : TimePoint(), !candidate.direct,
                      mix(mix(around.order) ^ to.ip.last_32_bits().value));
  });
  return found;
}

// At the limit it dials only peers that it cannot reach through others. They may be the other part
// of a mesh that has fallen apart, in which everybody is at the limit, too.
bool Connector::has_room(Endpoint to, const Candidate& candidate,
                         const Surroundings& around) const {
  if (config_.conn_limit == 0 || around.connections < config_.conn_limit) return true;
  return around.beside.contains(to) || is_cut_off(to, candidate, around);
}

// This is checked at every turn, because the other routes to a peer may fail during its back-off. A
// peer that rejects us is no outage, and each attempt counts against its limit of password guesses.
void Connector::limit_back_off(TimePoint now, Endpoint to, Candidate& candidate,
                               const Surroundings& around) {
  const TimePoint soon = std::max(now, candidate.dialed_at + kCutOffRetry);
  if (candidate.retry.due <= soon + kCutOffSpread || trust::is_rejection(candidate.cause)) return;
  if (is_cut_off(to, candidate, around))
    candidate.retry.due = soon + random_below(kCutOffSpread, rng_);
}

bool Connector::is_cut_off(Endpoint to, const Candidate& candidate, const Surroundings& around) {
  if (!around.within_reach || around.beside.contains(to)) return false;
  auto peer = candidate.peer;
  if (!peer.known() && around.discovered != nullptr) {
    auto said = around.discovered->find(to);
    if (said != around.discovered->end()) peer = said->second;
  }
  return !around.within_reach(to, peer);
}

std::optional<TimePoint> Connector::next_deadline() const {
  std::optional<TimePoint> next;
  std::size_t dialling = 0;
  for (const auto& [to, candidate] : candidates_) {
    if (candidate.state == State::attempting) ++dialling;
  }
  for (const auto& [to, candidate] : candidates_) {
    if (candidate.state != State::waiting || candidate.never_retry || awaits_lookup(to)) continue;
    // These wait for the end of another attempt, not for a time.
    if (!candidate.direct && dialling >= kDiallingMax) continue;
    const TimePoint turn = candidate.paced ? std::max(next_turn_, next_paced_) : next_turn_;
    next = earliest(next, std::max(candidate.retry.due, turn));
  }
  for (const auto& direct : directs_) {
    if (direct.target.address || direct.resolving) continue;
    if (direct.addresses.empty()) next = earliest(next, direct.retry.due);
  }
  return next;
}

bool Connector::add(TimePoint now, const std::vector<Target>& targets, bool replace) {
  auto before = texts_;
  if (replace) {
    auto kept = [&](const Direct& direct) {
      return std::any_of(targets.begin(), targets.end(),
                         [&](const Target& target) { return target.text == direct.target.text; });
    };
    std::erase_if(directs_, [&](const Direct& direct) { return !kept(direct) && give_up(direct); });
  }
  for (const auto& target : targets) {
    auto same = std::find_if(directs_.begin(), directs_.end(), [&](const Direct& direct) {
      return direct.target.text == target.text;
    });
    if (same == directs_.end()) {
      directs_.push_back(Direct{.target = target});
      same = std::prev(directs_.end());
      if (target.address) {
        same->addresses = {{*target.address, port_of(target)}};
      } else if (is_proxied(target)) {
        // The proxy resolves the name, so it stands for 0.0.0.0. The scope tells names apart.
        same->addresses = {{.port = port_of(target), .scope = ++proxied_names_}};
      }
    }
    same->retry = BackOff{.due = now};
    for (auto address : same->addresses) {
      given_up_.erase(address);
      auto candidate = candidates_.find(address);
      if (candidate == candidates_.end()) continue;
      candidate->second.retry = BackOff{.due = now};
      candidate->second.never_retry = false;
    }
  }
  mark_direct();
  return texts_ != before;
}

bool Connector::forget(const std::vector<std::string>& texts) {
  auto removed = std::erase_if(directs_, [&](const Direct& direct) {
    auto meant = std::any_of(texts.begin(), texts.end(),
                             [&](const std::string& text) { return is_meant(direct, text); });
    return meant && give_up(direct);
  });
  mark_direct();
  return removed != 0;
}

bool Connector::give_up(const Direct& direct) {
  for (auto address : direct.addresses) {
    if (given_up_.size() < kGivenUpMax) given_up_.insert(address);
  }
  return true;
}

// The text may also be in capitals, name the default port, or be the only address of a name.
bool Connector::is_meant(const Direct& direct, const std::string& text) const {
  if (text == direct.target.text) return true;
  auto target = Target::parse(text);
  if (!target) return false;
  if (port_of(*target) != port_of(direct.target)) return false;
  if (direct.addresses.size() == 1 && target->address == direct.addresses.front().ip) return true;
  auto same = [](char a, char b) {
    return std::tolower(static_cast<unsigned char>(a)) ==
           std::tolower(static_cast<unsigned char>(b));
  };
  return std::equal(target->host.begin(), target->host.end(), direct.target.host.begin(),
                    direct.target.host.end(), same);
}

std::size_t Connector::active_count() const {
  std::set<Endpoint> active;
  std::size_t unresolved = 0;
  for (const auto& direct : directs_) {
    if (direct.addresses.empty()) ++unresolved;
    for (auto to : direct.addresses) {
      if (to.ip.family() != direct.addresses.front().ip.family()) continue;
      auto candidate = candidates_.find(to);
      if (candidate == candidates_.end() || !candidate->second.never_retry) active.insert(to);
    }
  }
  return active.size() + unresolved;
}

bool Connector::is_direct(Endpoint to) const {
  auto candidate = candidates_.find(to);
  return candidate != candidates_.end() && candidate->second.direct;
}

std::string Connector::proxy_target(Endpoint to) const {
  for (const auto& direct : directs_) {
    if (!is_proxied(direct.target) || direct.addresses.front() != to) continue;
    return direct.target.address ? to.text() : direct.target.host + ":" + std::to_string(to.port);
  }
  return {};
}

std::vector<IpAddr> Connector::direct_addresses() const {
  std::vector<IpAddr> addresses;
  for (const auto& direct : directs_) {
    for (const Endpoint& to : direct.addresses)
      addresses.push_back(to.ip);
  }
  return addresses;
}

bool Connector::failed(Endpoint to) const {
  auto candidate = candidates_.find(to);
  return candidate != candidates_.end() && !candidate->second.error.empty();
}

bool Connector::was_rejected(Endpoint to) const {
  return failed(to) && trust::is_rejection(candidates_.at(to).cause);
}

void Connector::on_resolved(TimePoint now, std::string_view host, std::vector<Endpoint> addresses,
                            std::string_view error) {
  std::ranges::sort(addresses, {},
                    [](const Endpoint& at) { return std::pair(at.ip.family(), at); });
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  for (auto& direct : directs_) {
    if (direct.target.host != host || !direct.resolving) continue;
    direct.resolving = false;
    direct.fresh = true;
    ++direct.attempts;
    if (!addresses.empty()) {
      direct.addresses = addresses;
      for (Endpoint& address : direct.addresses)
        address.port = port_of(direct.target);
      direct.error.clear();
      direct.retry = BackOff{.due = now};
      continue;
    }
    // Old addresses are better than none while the name server is away.
    direct.error = "cannot resolve '" + direct.target.host +
                   "': " + (error.empty() ? std::string("no address") : std::string(error));
    back_off(now, direct.retry, true);
    direct.retry.due = std::min(direct.retry.due, now + kCutOffRetry);
  }
  mark_direct();
}

bool Connector::on_dial_failed(TimePoint now, Endpoint to, std::string_view error, bool member,
                               LinkCause cause) {
  auto found = candidates_.find(to);
  if (found == candidates_.end()) return true;
  auto& candidate = found->second;
  candidate.state = State::waiting;
  const std::string proxied = proxy_target(to);
  candidate.error = "dial " + (proxied.empty() ? to.text() : proxied) + ": " + std::string(error);
  candidate.cause = proxied.empty() ? cause : LinkCause::proxy_failed;
  candidate.answered = false;
  candidate.at_limit = false;
  candidate.greeted = false;
  candidate.refused_secret = RefusedSecret::none;
  // The address book has no targets behind a proxy, but one that has answered is a member too.
  const bool is_member = member || (!proxied.empty() && candidate.reached);
  const bool eager = is_member && candidate.failures < kMemberRetries;
  if (eager) candidate.retry.interval = std::min(candidate.retry.interval, kMemberRetryMax);
  back_off(now, candidate.retry, candidate.direct && !candidate.reached);
  // Each further dial would keep a rate limit, such as that of `ufw limit`, closed for longer.
  if (is_member && candidate.cause == LinkCause::firewall)
    candidate.retry.due = std::max(candidate.retry.due, now + kCutOffRetry);
  const std::uint64_t failures = ++candidate.failures;
  const bool sampled = failures < kTriesPerLogLine || failures % kTriesPerLogLine == 0;
  return failures <= kTriesTold || (candidate.direct && !eager && sampled);
}

void Connector::retry_now(TimePoint now) {
  for (auto& direct : directs_)
    direct.retry = BackOff{.due = now};
  for (auto& [to, candidate] : candidates_) {
    // `due` of a connection is when it began.
    if (candidate.state != State::connected) candidate.retry = BackOff{.due = now};
  }
}

void Connector::retry_now(TimePoint now, Endpoint to) {
  const auto found = candidates_.find(to);
  if (found != candidates_.end() && found->second.state != State::connected)
    found->second.retry = BackOff{.due = now};
}

void Connector::on_connected(Endpoint to, PeerName peer) {
  auto found = candidates_.find(to);
  if (found == candidates_.end()) return;
  auto& candidate = found->second;
  candidate.state = State::connected;
  if (candidate.paced) next_paced_ = candidate.dialed_at + kTargetPause;
  candidate.reached = true;
  candidate.failures = 0;
  candidate.peer = peer;
}

void Connector::on_terminated(TimePoint now, Endpoint to, Ending ending) {
  auto found = candidates_.find(to);
  if (found == candidates_.end()) return;
  auto& candidate = found->second;
  candidate.state = State::waiting;
  candidate.error = std::move(ending.error);
  candidate.cause = ending.cause;
  if (ending.peer.known()) candidate.peer = ending.peer;
  candidate.answered = ending.peer.known();
  candidate.at_limit = ending.at_limit;
  candidate.greeted = ending.greeted;
  candidate.refused_secret = ending.refused_secret;
  candidate.never_retry = ending.retry == Retry::never;
  if (candidate.never_retry) return;
  const bool was_tunnel = candidate.answered && !proxy_target(to).empty();
  if (ending.retry == Retry::at_once ||
      now > candidate.retry.due + (was_tunnel ? kTunnelLivedLong : kLivedLong)) {
    candidate.retry = BackOff{.due = now, .quick = std::size(kQuickRetries)};
  } else {
    back_off(now, candidate.retry, false);
  }
}

void Connector::mark_direct() {
  texts_.clear();
  for (auto& [to, candidate] : candidates_)
    candidate.direct = false;
  for (const auto& direct : directs_) {
    texts_.push_back(direct.target.text);
    for (auto address : direct.addresses) {
      auto candidate = candidates_.find(address);
      if (candidate != candidates_.end()) candidate->second.direct = true;
    }
  }
}

bool Connector::is_connected(const Direct& direct, Endpoint to, const Surroundings& around) const {
  if (around.remotes.contains(to)) return true;
  // A peer that dialled us from this address is the target, unless a port says otherwise.
  if (!direct.target.port && around.inbound_ips.contains(to.ip)) return true;
  auto candidate = candidates_.find(to);
  if (candidate == candidates_.end() || !candidate->second.peer.known()) return false;
  return around.peers.contains(candidate->second.peer);
}

bool Connector::ipv4_may_do(const Direct& direct) const {
  return std::ranges::any_of(direct.addresses, [this](const Endpoint& to) {
    if (!to.ip.is_ipv4()) return false;
    const auto found = candidates_.find(to);
    return found == candidates_.end() ||
           (found->second.failures == 0 && !found->second.never_retry);
  });
}

// A name's addresses of IPv6 are most likely those of the same hosts as its addresses of IPv4, so
// they are dialled only when these have failed.
bool Connector::worthwhile(const Direct& direct, Endpoint to, const Surroundings& around) const {
  if (around.is_unneeded && !is_proxied(direct.target)) {
    const auto found = candidates_.find(to);
    const bool tried = found != candidates_.end();
    const PeerName peer = tried ? found->second.peer : PeerName();
    if (around.is_unneeded(to, peer, tried && found->second.at_limit)) return false;
  }
  const auto& all = direct.addresses;
  const bool one_host = all.size() == 2 && all[0].ip.family() != all[1].ip.family();
  if (one_host && is_connected(direct, to == all[0] ? all[1] : all[0], around)) return false;
  return !is_connected(direct, to, around) && (to.ip.is_ipv4() || !ipv4_may_do(direct));
}

std::set<Endpoint> Connector::valid_targets(const Surroundings& around) const {
  std::set<Endpoint> valid;
  for (const auto& [to, peer] : around.beside)
    valid.insert(to);
  for (const auto& direct : directs_) {
    for (auto to : direct.addresses) {
      if (worthwhile(direct, to, around)) valid.insert(to);
    }
  }
  if (around.discovered == nullptr) return valid;
  std::size_t discovered = 0;
  for (const auto& [to, peer] : *around.discovered) {
    if (around.peers.contains(peer) || around.remotes.contains(to)) continue;
    if (++discovered > kDiscoveredMax) break;
    valid.insert(to);
  }
  return valid;
}

void Connector::refresh_candidates(TimePoint now, const Surroundings& around) {
  auto valid = valid_targets(around);
  for (auto it = candidates_.begin(); it != candidates_.end();) {
    auto& [to, candidate] = *it;
    bool idle = candidate.state == State::waiting || candidate.state == State::suspended;
    if (!idle || valid.contains(to)) {
      if (candidate.state == State::suspended) {
        candidate.state = State::waiting;
        // In a partial mesh, the last dial to a target may be days old.
        if (around.is_unneeded && !candidate.at_limit && !candidate.error.empty()) {
          candidate.error = "dialing it again";
          candidate.cause = LinkCause::other;
          candidate.retry = {.due = now, .quick = std::size(kQuickRetries)};
        }
      }
      ++it;
    } else if (candidate.direct) {
      candidate.state = State::suspended;
      ++it;
    } else {
      it = candidates_.erase(it);
    }
  }
  for (auto to : valid)
    candidates_.try_emplace(to, Candidate{.retry = {.due = now}});
  mark_direct();
}

void Connector::plan_lookups(TimePoint now, Plan& plan) {
  for (auto& direct : directs_) {
    if (direct.target.address || direct.resolving || is_proxied(direct.target)) continue;
    bool wanted = direct.addresses.empty() && direct.retry.due <= now;
    for (auto address : direct.addresses) {
      auto candidate = candidates_.find(address);
      wanted = wanted ||
               (candidate != candidates_.end() && !direct.fresh && due(candidate->second, now));
    }
    if (!wanted) continue;
    direct.resolving = true;
    auto same = std::find(plan.resolve.begin(), plan.resolve.end(), direct.target.host);
    if (same == plan.resolve.end()) plan.resolve.push_back(direct.target.host);
  }
}

// An address that came from a name waits until the name has been looked up again.
bool Connector::awaits_lookup(Endpoint to) const {
  return std::any_of(directs_.begin(), directs_.end(), [&](const Direct& direct) {
    return direct.resolving && std::ranges::find(direct.addresses, to) != direct.addresses.end();
  });
}

void Connector::back_off(TimePoint now, BackOff& retry, bool quick) {
  if (quick && retry.quick < std::size(kQuickRetries)) {
    retry.due = now + kQuickRetries[retry.quick++];
    return;
  }
  retry.due = now + retry.interval / 2 + random_below(retry.interval, rng_);
  retry.interval = std::min(retry.interval * 3 / 2, kRetryMax);
}

}  // namespace weft::gossip
