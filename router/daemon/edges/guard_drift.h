// SPDX-License-Identifier: Apache-2.0
// Configuration drift of the anti-spoofing rules. The kernel's table may be one that somebody saved
// earlier and loaded again, so it is compared with the interfaces that are there and with what the
// CNI plugin recorded when it made them. Pure; HostNetwork repairs it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/client/guard_records.h"
#include "router/host/linux/guard_entries.h"
#include "router/host/linux/link.h"

namespace weft::daemon {

struct GuardRepair {
  bool rules = false;   // chains and sets, too
  bool rules6 = false;  // and those of IPv6
  linux_net::GuardEntries remove;
  linux_net::GuardEntries add;
  linux_net::GuardEntries stale;  // of interfaces that are gone: to remove without a word
  // The plugin may be about to change the rest itself: look again in a moment.
  bool unsure = false;

  bool any() const { return rules || !remove.empty() || !add.empty() || !stale.empty(); }
  std::string text() const;  // "those of vethwepl0a1b2c3"; empty: nothing but stale ones
};

class GuardDrift {
 public:
  // The table must have been listed before `records` were read, and those before `links`.
  // Differences count when two looks in a row have found them. An incomplete table counts at once,
  // unless only containers that are new since the last look need it.
  GuardRepair look(const linux_net::GuardEntryListing& table,
                   const std::vector<attachments::GuardRecord>& records,
                   const std::vector<linux_net::Link>& links);

 private:
  using Known = std::map<linux_net::IfIndex, linux_net::GuardEntries>;

  // What containers' interfaces may do, as last seen: for those that have no record, since a disk
  // was full.
  Known known_;
  bool has_looked_ = false;
  linux_net::GuardEntries removable_, addable_, stale_;  // found by the last look
};

}  // namespace weft::daemon
