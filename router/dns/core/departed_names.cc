// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/departed_names.h"

#include <algorithm>
#include <utility>

namespace weft::dns {

void DepartedNames::remember(TimePoint now, PeerName host, std::vector<std::string> names) {
  // A host can reappear in the topology for a moment, without its names.
  if (names.empty()) return;
  std::erase_if(departures_, [host](const Departure& one) { return one.host == host; });
  std::ranges::sort(names);
  departures_.push_back({.host = host, .at = now, .names = std::move(names)});
  std::size_t count = 0;
  for (const Departure& one : departures_)
    count += one.names.size();
  while (count > kNamesMax || departures_.size() > kHostsMax) {
    count -= departures_.front().names.size();
    departures_.pop_front();
  }
}

std::vector<PeerName> DepartedNames::hosts_with(std::string_view name, TimePoint since) const {
  std::vector<PeerName> out;
  for (const Departure& one : departures_) {
    if (one.at >= since && std::ranges::binary_search(one.names, name)) out.push_back(one.host);
  }
  return out;
}

}  // namespace weft::dns
