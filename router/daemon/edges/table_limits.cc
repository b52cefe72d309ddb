// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/table_limits.h"

#include <algorithm>
#include <array>

#include "base/os/file.h"
#include "base/text.h"
#include "router/host/linux/neighbor_table.h"

namespace weft::daemon {
namespace {

struct NeighborLimit {
  std::string_view path;
  std::uint64_t entries;
};

// Above gc_thresh2 the kernel evicts entries that are 5 s old, and at gc_thresh3 it makes no more.
// This is room for 110 containers with about 600 partners each. Unused room costs no memory.
constexpr std::array<NeighborLimit, 4> kNeighborLimits{
    {{"net/ipv4/neigh/default/gc_thresh3", 65'536},
     {"net/ipv4/neigh/default/gc_thresh2", 32'768},
     {"net/ipv6/neigh/default/gc_thresh3", 65'536},
     {"net/ipv6/neigh/default/gc_thresh2", 32'768}}};

std::optional<std::uint64_t> sysctl_number(const Result<std::string>& text) {
  return text ? parse_u64(*text) : std::nullopt;
}

}  // namespace

std::vector<LogLine> raise_neighbor_limits(const Sysctls& sysctls) {
  std::vector<LogLine> out;
  const auto say = [&out](LogLevel level, const std::string& text) {
    out.push_back({.level = level, .component = "host", .text = text});
  };
  if (!sysctls.read(kNeighborLimits.front().path)) {
    say(LogLevel::info,
        "the neighbor table's limits are not visible in this network namespace; for many "
        "containers, raise them on the machine itself: see docs/scale.md");
  }
  for (const auto& [path, entries] : kNeighborLimits) {
    const auto present = sysctl_number(sysctls.read(path));
    if (!present || *present >= entries) continue;
    std::string change(path);
    std::ranges::replace(change, '/', '.');
    change += " from " + std::to_string(*present) + " to " + std::to_string(entries);
    if (const auto done = sysctls.write(path, std::to_string(entries)); !done) {
      say(LogLevel::warning, "cannot raise " + change + ": " + to_string(done.error()) +
                                 "; set it in /etc/sysctl.d, or busy containers may lose packets");
    } else {
      say(LogLevel::info, "raised " + change);
    }
  }
  return out;
}

KernelTables read_kernel_tables() {
  using linux_net::read_sysctl;
  const std::string conntrack = os::text_or_empty("/proc/net/stat/nf_conntrack");
  return {.arp_overflows = linux_net::neighbor_table_overflows(Family::ipv4),
          .ndp_overflows = linux_net::neighbor_table_overflows(Family::ipv6),
          .conntrack_entries = sysctl_number(read_sysctl("net/netfilter/nf_conntrack_count")),
          .conntrack_limit = sysctl_number(read_sysctl("net/netfilter/nf_conntrack_max")),
          .conntrack_drops = sum_stat_column(conntrack, "drop").value_or(0) +
                             sum_stat_column(conntrack, "early_drop").value_or(0)};
}

}  // namespace weft::daemon
