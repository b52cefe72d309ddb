// SPDX-License-Identifier: Apache-2.0
#include "router/routes/failover.h"

#include <algorithm>
#include <utility>

namespace weft::routes {

void Failover::resume(TimePoint now, const IpNet& prefix, const IpAddr& next_hop) {
  in_use_[prefix] = {.next_hop = next_hop, .gateway = {}, .held_until = now + kStartHold};
}

void Failover::recall(TimePoint now, TimePoint since, Wanted& wanted) const {
  wanted.next_hop.reset();
  wanted.hold = false;
  const auto found = in_use_.find(wanted.prefix);
  if (found == in_use_.end()) return;
  const InUse& in_use = found->second;
  const auto gateway = std::ranges::find(wanted.via, in_use.gateway, &Gateway::name);
  const bool away =
      gateway != wanted.via.end() && (gateway->reach == Reach::unreachable || !gateway->facts);
  wanted.hold = (away || !in_use.gateway.known()) && now < in_use.held_until;
  if (wanted.hold || now >= since + kSettling) wanted.next_hop = in_use.next_hop;
}

void Failover::record(TimePoint now, const std::vector<Decision>& decisions) {
  auto before = std::exchange(in_use_, {});
  for (const Decision& decision : decisions) {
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
