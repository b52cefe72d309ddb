// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/mac_contests.h"

#include <algorithm>

namespace weft::overlay {

void MacContests::note(TimePoint now, MacAddr mac, PeerName other) {
  std::erase_if(series_, [now](const Series& one) { return now - one.last > kPauseMax; });
  const auto at = std::ranges::find(series_, mac, &Series::mac);
  if (at == series_.end()) {
    if (series_.size() == kAddressesMax) return;
    series_.push_back({mac, other, now});
    ++changes_;
  } else if (now - at->last >= kBurst) {
    if (at->length < kSeriesMin) ++changes_;
    *at = {mac, other, now, std::min(at->length + 1, kSeriesMin)};
  }
}

void MacContests::forget(MacAddr mac) {
  std::erase_if(series_, [mac](const Series& one) { return one.mac == mac; });
}

std::map<MacAddr, PeerName> MacContests::duplicates(TimePoint now) const {
  std::map<MacAddr, PeerName> found;
  for (const Series& one : series_) {
    if (one.length == kSeriesMin && now - one.last <= kPauseMax) found[one.mac] = one.other;
  }
  return found;
}

std::vector<MacAddr> MacContests::contested(TimePoint now) const {
  std::vector<MacAddr> found;
  for (const Series& one : series_) {
    // A host's bridge never moves.
    if (now - one.last <= kPauseMax && one.mac != MacAddr::of(one.other)) found.push_back(one.mac);
  }
  return found;
}

}  // namespace weft::overlay
