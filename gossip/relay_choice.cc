// SPDX-License-Identifier: Apache-2.0
#include "gossip/relay_choice.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace weft::gossip {
namespace {

// A smaller difference is noise, and not worth the reordering that a new route causes.
bool is_clearly_less(Duration one, Duration other) {
  constexpr Duration kNoise = std::chrono::milliseconds(2);
  return one + std::max(kNoise, one / 8) < other;
}

}  // namespace

bool RelayChoice::on_round_trips(std::map<PeerName, Duration> measured) {
  for (auto& [neighbor, trip] : measured) {
    const auto held = round_trips_.find(neighbor);
    if (held == round_trips_.end()) continue;
    if (!is_clearly_less(trip, held->second) && !is_clearly_less(held->second, trip))
      trip = held->second;
  }
  if (measured == round_trips_) return false;
  round_trips_ = std::move(measured);
  return true;
}

RelayChoice::Tables RelayChoice::apply(const Routes& routes) const {
  Tables out{.unicast = routes.unicast(), .broadcast_parents = routes.broadcast_parents()};
  std::vector<PeerName> nearest_first;
  nearest_first.reserve(round_trips_.size());
  for (const auto& [neighbor, trip] : round_trips_)
    nearest_first.push_back(neighbor);
  std::ranges::stable_sort(nearest_first, {},
                           [this](PeerName one) { return round_trips_.at(one); });
  for (const auto& [destination, nearest] : routes.hops_preferring(nearest_first)) {
    PeerName& hop = out.unicast.at(destination);
    const auto by_name = round_trips_.find(hop);
    if (by_name == round_trips_.end() ||
        !is_clearly_less(round_trips_.at(nearest), by_name->second))
      continue;
    out.broadcast_parents.try_emplace(destination, hop);
    hop = nearest;
  }
  return out;
}

}  // namespace weft::gossip
