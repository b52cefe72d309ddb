// SPDX-License-Identifier: Apache-2.0
#include "gossip/coalesce.h"

#include <algorithm>
#include <map>
#include <utility>

namespace weft::gossip {

void coalesce(Effects& effects) {
  if (effects.size() < 2) return;
  const auto changes_routes = [](const Effect& effect) {
    return std::holds_alternative<RoutesChanged>(effect);
  };
  auto route_changes = std::count_if(effects.begin(), effects.end(), changes_routes);
  std::map<LinkId, std::size_t> first_send;
  for (Effect& effect : std::exchange(effects, {})) {
    if (changes_routes(effect) && --route_changes > 0) continue;
    if (const auto* send = std::get_if<Send>(&effect)) {
      const auto [first, added] = first_send.try_emplace(send->link, effects.size());
      if (!added) {
        append(std::get<Send>(effects[first->second]).bytes, send->bytes);
        continue;
      }
    }
    effects.push_back(std::move(effect));
  }
}

}  // namespace weft::gossip
