// SPDX-License-Identifier: Apache-2.0
// The elements of the anti-spoofing table's sets (pod_guard.h), one by one: a table that somebody
// loaded may hold more for an interface, or less, than a whole guard.
#pragma once

#include <compare>
#include <optional>
#include <set>
#include <string>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "router/host/linux/pod_guard.h"

namespace weft::linux_net {

// The sets. IPv6 has those of its own, which are there once a container has had IPv6.
enum class GuardSet : std::uint8_t { guarded, macs, addresses, guarded6, addresses6, targets6 };

struct GuardEntry {
  std::string host_name;
  GuardSet set = GuardSet::guarded;
  // As far as the set has them.
  std::optional<MacAddr> mac{};
  std::optional<IpAddr> address{};
  friend auto operator<=>(const GuardEntry&, const GuardEntry&) = default;
};
using GuardEntries = std::set<GuardEntry>;

GuardEntries entries_of(const PodGuard& guard);
// Pure. Ignores elements of another shape than ours.
GuardEntries entries_in(const GuardListing& listing);
// Whether any is of IPv6's sets.
bool needs_ipv6(const GuardEntries& entries);

// Commands of nft for elements that are there, and for some that are not.
std::string render_guard_entries(const GuardEntries& remove, const GuardEntries& add);

struct GuardEntryListing {
  bool intact = false, intact6 = false;  // see GuardTable
  GuardEntries entries;
};
Result<GuardEntryListing> list_guard_entries(Nft& nft);

}  // namespace weft::linux_net
