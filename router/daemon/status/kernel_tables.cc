// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/kernel_tables.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <vector>

#include "base/text.h"

namespace weft::daemon {
namespace {

// Overflows come in bursts, between which the condition should not end.
constexpr std::chrono::seconds kOverflowLasts{60};

std::vector<std::string_view> stat_fields(std::string_view line) {
  std::vector<std::string_view> out = split(line, ' ');
  std::erase(out, std::string_view());
  return out;
}

bool has_grown(std::optional<std::uint64_t> before, std::optional<std::uint64_t> now) {
  return before && now && *now > *before;
}

// The kernel also counts a drop when two packets race for one entry, so drops alone prove nothing.
// After an overflow it evicts entries until the table is 95 % full.
bool is_conntrack_full(const KernelTables& before, const KernelTables& now) {
  const std::uint64_t limit = now.conntrack_limit.value_or(0);
  const bool drops = before.conntrack_limit && now.conntrack_drops > before.conntrack_drops;
  return limit != 0 && now.conntrack_entries.value_or(0) * 100 >= limit * (drops ? 90 : 99);
}

Condition neighbor_table_full(const std::string& family) {
  return Condition::problem("neighbor-table-full"_code,
                            "containers lose packets, because the kernel's neighbor table is full; "
                            "raise the sysctls net." +
                                family + ".neigh.default.gc_thresh2 and gc_thresh3 on this machine",
                            family);
}

}  // namespace

std::optional<std::uint64_t> sum_stat_column(std::string_view text, std::string_view column) {
  const std::vector<std::string_view> lines = split(trim(text), '\n');
  const std::vector<std::string_view> names = stat_fields(lines.front());
  const auto at = static_cast<std::size_t>(std::ranges::find(names, column) - names.begin());
  if (at == names.size()) return std::nullopt;
  std::uint64_t sum = 0;
  for (std::size_t i = 1; i < lines.size(); ++i) {
    const std::vector<std::string_view> fields = stat_fields(lines[i]);
    if (at >= fields.size()) return std::nullopt;
    std::uint64_t value = 0;
    const char* end = fields[at].data() + fields[at].size();
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the length is passed too
    if (std::from_chars(fields[at].data(), end, value, 16).ptr != end) return std::nullopt;
    sum += value;
  }
  return sum;
}

void TableOverflows::on_reading(TimePoint now, const KernelTables& tables) {
  if (has_grown(last_.arp_overflows, tables.arp_overflows)) arp_at_ = now;
  if (has_grown(last_.ndp_overflows, tables.ndp_overflows)) ndp_at_ = now;
  if (is_conntrack_full(last_, tables)) conntrack_at_ = now;
  last_ = tables;
}

Conditions TableOverflows::conditions(TimePoint now) const {
  const auto is_recent = [now](std::optional<TimePoint> at) {
    return at && now < *at + kOverflowLasts;
  };
  Conditions out;
  if (is_recent(arp_at_)) out.push_back(neighbor_table_full("ipv4"));
  if (is_recent(ndp_at_)) out.push_back(neighbor_table_full("ipv6"));
  if (is_recent(conntrack_at_)) {
    out.push_back(Condition::problem(
        "conntrack-table-full"_code,
        "new connections can fail, because the kernel's connection tracking table is full; raise "
        "the sysctl net.netfilter.nf_conntrack_max on this host"));
  }
  return out;
}

}  // namespace weft::daemon
