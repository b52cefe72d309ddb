// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/false_claims.h"

namespace weft::overlay {

void FalseClaims::on_claim(TimePoint now, const FalseClaim& claim) {
  std::erase_if(seen_, [now](const auto& entry) { return now >= entry.second.last + kKept; });
  if (seen_.size() == kHostsMax && !seen_.contains(claim.host)) return;
  Seen& seen = seen_.try_emplace(claim.host, Seen{claim.address, now, now}).first->second;
  if (seen.address == claim.address) seen.last = now;
}

void FalseClaims::on_sources(const SourceCheck* check) {
  std::erase_if(seen_, [check](const auto& entry) {
    return check == nullptr || !check->is_barred(entry.first, entry.second.address);
  });
}

std::vector<FalseClaim> FalseClaims::lasting(TimePoint now) const {
  std::vector<FalseClaim> out;
  for (const auto& [host, seen] : seen_) {
    if (now >= seen.first + kGrace && now < seen.last + kKept) out.push_back({host, seen.address});
  }
  return out;
}

}  // namespace weft::overlay
