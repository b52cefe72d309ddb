// SPDX-License-Identifier: Apache-2.0
#include "router/routes/failover.h"

#include <algorithm>
#include <utility>

namespace weft::routes {
namespace {

bool is_absent(const Gateway& gateway) {
  return gateway.reach == Reach::unreachable || !gateway.facts;
}

}  // namespace

void Failover::resume(TimePoint now, const IpNet& prefix, const IpAddr& next_hop) {
  in_use_[prefix] = {.next_hop = next_hop, .gateway = {}, .held_until = now + kStartHold};
}

void Failover::recall(TimePoint now, TimePoint since, Wanted& wanted) const {
  wanted.next_hop.reset();
  wanted.hold = false;
  for (Gateway& gateway : wanted.via) {
    const auto until = awaited_until_.find(gateway.name);
    gateway.awaited = is_absent(gateway) &&
                      now < (until == awaited_until_.end() ? since + kStartHold : until->second);
  }
  const auto found = in_use_.find(wanted.prefix);
  if (found == in_use_.end()) return;
  const InUse& in_use = found->second;
  const auto gateway = std::ranges::find(wanted.via, in_use.gateway, &Gateway::name);
  const bool away = gateway != wanted.via.end() && is_absent(*gateway);
  wanted.hold = (away || !in_use.gateway.known()) && now < in_use.held_until;
  if (wanted.hold || now >= since + kSettling) wanted.next_hop = in_use.next_hop;
}

bool Failover::awaits(TimePoint now, PeerName gateway) const {
  const auto until = awaited_until_.find(gateway);
  return until != awaited_until_.end() && now < until->second;
}

void Failover::record(TimePoint now, const std::vector<Decision>& decisions) {
  std::erase_if(awaited_until_, [now](const auto& entry) { return entry.second <= now; });
  auto before = std::exchange(in_use_, {});
  for (const Decision& decision : decisions) {
    for (const Gateway& gateway : decision.wanted.via) {
      if (!is_absent(gateway)) awaited_until_[gateway.name] = now + kRestartHold;
    }
    if (!decision.next_hop) continue;
    if (decision.wanted.hold || !decision.chosen) {
      in_use_.insert(before.extract(decision.wanted.prefix));
      continue;
    }
    const Gateway& gateway = decision.wanted.via[*decision.chosen];
    in_use_[decision.wanted.prefix] = {
        .next_hop = *decision.next_hop,
        .gateway = gateway.name,
        .held_until = gateway.reach == Reach::reachable ? now + kRestartHold : now};
  }
}

}  // namespace weft::routes
