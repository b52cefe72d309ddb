// SPDX-License-Identifier: Apache-2.0
#include "gossip/address_checks.h"

#include <algorithm>
#include <utility>

namespace weft::gossip {

void AddressChecks::assign(TimePoint now, const Subjects& subjects) {
  std::erase_if(checks_, [&](const auto& entry) {
    const auto found = subjects.find(entry.first);
    return found == subjects.end() || found->second.run != entry.second.subject.run;
  });
  for (const auto& [peer, subject] : subjects) {
    const Check first{.subject = {}, .due = subject.seen ? now + kInterval : now};
    Check& check = checks_.try_emplace(peer, first).first->second;
    check.subject = subject;
    std::erase_if(check.strangers,
                  [&all = subject.addresses](Endpoint at) { return !std::ranges::count(all, at); });
    std::erase_if(check.subject.addresses,
                  [&](Endpoint at) { return check.strangers.contains(at); });
  }
}

std::optional<AddressChecks::Due> AddressChecks::take_due(TimePoint now) {
  if (now < paused_until_) return std::nullopt;
  for (auto& [peer, check] : checks_) {
    const auto& addresses = check.subject.addresses;
    if (check.under_way || check.due > now || addresses.empty()) continue;
    check.under_way = true;
    paused_until_ = now + kPause;
    return Due{.peer = peer, .at = addresses[check.failures % addresses.size()]};
  }
  return std::nullopt;
}

std::optional<TimePoint> AddressChecks::next_deadline() const {
  std::optional<TimePoint> next;
  for (const auto& [peer, check] : checks_) {
    if (!check.under_way && !check.subject.addresses.empty())
      next = earliest(next, std::max(check.due, paused_until_));
  }
  return next;
}

void AddressChecks::on_confirmed(TimePoint now, PeerName peer) {
  const auto found = checks_.find(peer);
  if (found == checks_.end()) return;
  found->second.under_way = false;
  found->second.failures = 0;
  found->second.due = now + kInterval;
}

AddressChecks::Failure AddressChecks::on_failed(TimePoint now, const Due& check, bool stranger) {
  const auto found = checks_.find(check.peer);
  if (found == checks_.end()) return {};
  Check& state = found->second;
  constexpr unsigned kDoublingsMax = 12;
  const Duration wait = kRetryFirst * (1U << std::min(state.failures++, kDoublingsMax));
  state.under_way = false;
  state.due = now + std::min<Duration>(wait, kInterval);
  if (stranger) {
    state.strangers.insert(check.at);
    std::erase(state.subject.addresses, check.at);
  }
  return {.moved_to = std::exchange(state.source, std::nullopt),
          .give_up = state.failures >= kFailuresMax || state.subject.addresses.empty()};
}

bool AddressChecks::on_other_source(TimePoint now, PeerName peer, Endpoint source) {
  const auto found = checks_.find(peer);
  if (found == checks_.end() || found->second.subject.addresses.empty()) return false;
  // Two hosts with two addresses each would otherwise check each other without end.
  if (std::exchange(found->second.source, source) == source) return true;
  found->second.due = now;
  found->second.failures = 0;
  return true;
}

void AddressChecks::repeat_all(TimePoint now) {
  for (auto& [peer, check] : checks_) {
    check.due = now;
    check.failures = 0;
  }
}

}  // namespace weft::gossip
