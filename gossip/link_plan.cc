// SPDX-License-Identifier: Apache-2.0
#include "gossip/link_plan.h"

#include <algorithm>
#include <utility>

#include "base/mix.h"

namespace weft::gossip {
namespace {

std::uint64_t pair_score(PeerName a, PeerName b) {
  return mix(mix(std::min(a, b).value()) ^ std::max(a, b).value());
}

}  // namespace

std::vector<const PeerRecord*> LinkPlan::ranked(const Topology& topology) {
  const PeerName self = topology.self().name;
  std::vector<std::pair<std::uint64_t, const PeerRecord*>> scored;
  scored.reserve(topology.peers().size());
  for (const auto& [name, record] : topology.peers()) {
    if (name != self) scored.emplace_back(pair_score(self, name), &record);
  }
  std::ranges::sort(scored, {}, [](const auto& entry) { return entry.first; });
  std::vector<const PeerRecord*> records;
  records.reserve(scored.size());
  for (const auto& [score, record] : scored)
    records.push_back(record);
  return records;
}

bool LinkPlan::selects(PeerName a, PeerName b, std::size_t degree, std::size_t hosts) {
  return degree >= hosts || pair_score(a, b) < UINT64_MAX / hosts * degree;
}

bool LinkPlan::is_well_connected(const Topology& topology, const PeerRecord& record) {
  std::size_t selected = 0;
  std::size_t working = 0;
  for (const auto& [name, other] : topology.peers()) {
    if (name == record.name || !selects(record.name, name, kDialed, topology.peers().size())) {
      continue;
    }
    ++selected;
    const ConnectionRecord* connection = topology.connection(record.name, name);
    if (connection != nullptr && connection->established) ++working;
  }
  return working > 0 && 4 * working >= 3 * selected;
}

bool LinkPlan::on_traffic(TimePoint now, PeerName peer) {
  const bool was_busy = is_busy(now, peer);
  Traffic& traffic = traffic_.try_emplace(peer, Traffic{now, now}).first->second;
  if (now - traffic.last > kPauseMax) traffic.since = now;
  traffic.last = now;
  return !was_busy && is_busy(now, peer);
}

bool LinkPlan::is_busy(TimePoint now, PeerName peer) const {
  const auto found = traffic_.find(peer);
  return found != traffic_.end() && now - found->second.last <= kPauseMax &&
         found->second.last - found->second.since >= kBusyAfter;
}

bool LinkPlan::was_used(TimePoint now, PeerName peer) const {
  const auto found = traffic_.find(peer);
  return found != traffic_.end() && now - found->second.last < kKeptAfterUse;
}

}  // namespace weft::gossip
