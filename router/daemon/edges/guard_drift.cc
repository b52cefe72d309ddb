// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/guard_drift.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/text.h"
#include "router/host/linux/bridge_plumbing.h"

namespace weft::daemon {
namespace {

namespace net = linux_net;
using net::GuardEntries;

// More names than this are counted instead.
constexpr std::size_t kGuardNamesMax = 4;

std::map<std::string, GuardEntries> by_interface(const GuardEntries& entries) {
  std::map<std::string, GuardEntries> out;
  for (const net::GuardEntry& entry : entries)
    out[entry.host_name].insert(entry);
  return out;
}

std::map<std::string, GuardEntries> recorded_guards(
    const std::vector<attachments::GuardRecord>& records) {
  std::map<std::string, GuardEntries> out;
  // Of two records for one interface the older one's container is gone.
  for (const auto& record : attachments::effective_guards(records))
    out[record.host_name] = record.guard ? net::entries_of(*record.guard) : GuardEntries();
  return out;
}

std::set<MacAddr> macs_in(const GuardEntries& entries) {
  std::set<MacAddr> out;
  for (const net::GuardEntry& entry : entries)
    if (entry.mac) out.insert(*entry.mac);
  return out;
}

GuardEntries without(const GuardEntries& a, const GuardEntries& b) {
  GuardEntries out;
  std::set_difference(a.begin(), a.end(), b.begin(), b.end(), std::inserter(out, out.end()));
  return out;
}

GuardEntries in_both(const GuardEntries& a, const GuardEntries& b) {
  GuardEntries out;
  std::set_intersection(a.begin(), a.end(), b.begin(), b.end(), std::inserter(out, out.end()));
  return out;
}

}  // namespace

std::string GuardRepair::text() const {
  std::set<std::string> names;
  for (const GuardEntries* entries : {&remove, &add}) {
    for (const net::GuardEntry& entry : *entries)
      names.insert(entry.host_name);
  }
  if (names.empty()) return rules ? "the rules themselves" : "";
  if (names.size() > kGuardNamesMax)
    return "those of " + std::to_string(names.size()) + " interfaces";
  return "those of " + join({names.begin(), names.end()}, " and ");
}

GuardRepair GuardDrift::look(const net::GuardEntryListing& table,
                             const std::vector<attachments::GuardRecord>& records,
                             const std::vector<net::Link>& links) {
  auto present = by_interface(table.entries);
  const auto recorded = recorded_guards(records);
  Known known;
  GuardEntries is;
  GuardEntries desired;
  GuardEntries settled;  // the part of `desired` that is older than the table's listing
  GuardEntries stale = table.entries;
  for (const net::Link& link : links) {
    for (const net::GuardEntry& entry : present[link.name])
      stale.erase(entry);
    // The plugin guards an interface before it sets it up.
    if (!net::is_pod_end(link) || !link.up) continue;
    const GuardEntries& held = present[link.name];
    const auto record = recorded.find(link.name);
    const auto seen = known_.find(link.index);
    GuardEntries& right = known[link.index];
    right = held;
    if (record != recorded.end()) {
      right = record->second;
    } else if (seen != known_.end() && macs_in(seen->second) != macs_in(held)) {
      right = seen->second;  // an interface keeps its MAC, but may get further addresses
    }
    is.insert(held.begin(), held.end());
    desired.insert(right.begin(), right.end());
    if (!has_looked_ || seen != known_.end()) settled.insert(right.begin(), right.end());
  }
  known_ = std::move(known);
  has_looked_ = true;
  const GuardEntries surplus = without(is, desired);
  const GuardEntries missing = without(desired, is);
  // The plugin makes the table for a host's first container, perhaps just after it was listed.
  const bool is_broken =
      (!table.intact && !settled.empty()) || (!table.intact6 && net::needs_ipv6(settled));
  GuardRepair out{.rules = is_broken,
                  .rules6 = is_broken && !table.intact6 && net::needs_ipv6(desired),
                  .remove = in_both(surplus, removable_),
                  .add = is_broken ? missing : in_both(missing, addable_),
                  .stale = in_both(stale, stale_)};
  removable_ = without(surplus, out.remove);
  addable_ = without(missing, out.add);
  stale_ = without(stale, out.stale);
  out.unsure = !removable_.empty() || !addable_.empty() || !stale_.empty();
  return out;
}

}  // namespace weft::daemon
