// SPDX-License-Identifier: Apache-2.0
// Overflows of the kernel's neighbor (ARP, NDP) and connection tracking tables, which drop packets
// silently. Pure: edges/table_limits.h takes the readings.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/condition.h"
#include "base/time_point.h"

namespace weft::daemon {

// A value is missing if the kernel does not show it in this network namespace.
struct KernelTables {
  std::optional<std::uint64_t> arp_overflows{}, ndp_overflows{};
  std::optional<std::uint64_t> conntrack_entries{}, conntrack_limit{};
  std::uint64_t conntrack_drops = 0;  // packets and evicted entries; some kernels do not tell
};

// The sum of a column of a file in /proc/net/stat, which has a line of hex numbers for each CPU.
std::optional<std::uint64_t> sum_stat_column(std::string_view text, std::string_view column);

// Decides from successive readings which tables have overflowed lately.
class TableOverflows {
 public:
  void on_reading(TimePoint now, const KernelTables& tables);
  Conditions conditions(TimePoint now) const;
  const KernelTables& last() const { return last_; }

 private:
  KernelTables last_;
  std::optional<TimePoint> arp_at_, ndp_at_, conntrack_at_;
};

}  // namespace weft::daemon
