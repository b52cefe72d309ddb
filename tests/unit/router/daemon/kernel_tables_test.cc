// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/kernel_tables.h"

#include <cerrno>
#include <map>

#include <doctest/doctest.h>

#include "router/daemon/edges/table_limits.h"

namespace weft::daemon::kernel_tables_test {
namespace {

using Values = std::map<std::string, std::string, std::less<>>;

TimePoint second(int n) {
  return TimePoint() + std::chrono::seconds(n);
}

Sysctls sysctls_in(Values& values) {
  return {.read = [&values](std::string_view path) -> Result<std::string> {
            const auto found = values.find(path);
            if (found == values.end()) return Error{Errc::not_found, ENOENT, "no such setting"};
            return found->second;
          },
          .write = [&values](std::string_view path, std::string_view value) -> Result<bool> {
            values[std::string(path)] = value;
            return true;
          }};
}

TEST_CASE("kernel tables: neighbor limits are raised in both families, and never lowered") {
  Values values{{"net/ipv4/neigh/default/gc_thresh2", "512"},
                {"net/ipv4/neigh/default/gc_thresh3", "100000"},
                {"net/ipv6/neigh/default/gc_thresh2", "512"},
                {"net/ipv6/neigh/default/gc_thresh3", "1024"}};
  CHECK(raise_neighbor_limits(sysctls_in(values)).size() == 3);
  CHECK(values == Values{{"net/ipv4/neigh/default/gc_thresh2", "32768"},
                         {"net/ipv4/neigh/default/gc_thresh3", "100000"},
                         {"net/ipv6/neigh/default/gc_thresh2", "32768"},
                         {"net/ipv6/neigh/default/gc_thresh3", "65536"}});
  CHECK(raise_neighbor_limits(sysctls_in(values)).empty());
}

TEST_CASE("kernel tables: hidden or read-only limits are only logged") {
  Values values;
  Sysctls sysctls = sysctls_in(values);
  CHECK(raise_neighbor_limits(sysctls).at(0).level == LogLevel::info);
  CHECK(values.empty());
  values["net/ipv4/neigh/default/gc_thresh3"] = "1024";
  sysctls.write = [](std::string_view, std::string_view) -> Result<bool> {
    return Error{Errc::system, EROFS, "cannot write"};
  };
  CHECK(raise_neighbor_limits(sysctls).at(0).text.starts_with(
      "cannot raise net.ipv4.neigh.default.gc_thresh3 from 1024 to 65536"));
}

TEST_CASE("kernel tables: a column is found by its name, and summed over all CPUs") {
  const char* text = "entries  early_drop drop\n02 00000001   0000000a\n02 00000002   00000010 \n";
  CHECK(sum_stat_column(text, "drop") == 26U);
  CHECK(sum_stat_column(text, "early_drop") == 3U);
  for (const char* bad : {"", "entries\n01\n", "entries drop\n01\n", "drop\n1z\n"})
    CHECK_FALSE(sum_stat_column(bad, "drop").has_value());
}

TEST_CASE("kernel tables: only new overflows are a problem, which ends a minute after the last") {
  TableOverflows overflows;
  overflows.on_reading(second(0), {.arp_overflows = 7, .ndp_overflows = 7});
  CHECK(overflows.conditions(second(0)).empty());
  overflows.on_reading(second(10), {.arp_overflows = 8, .ndp_overflows = 7});
  overflows.on_reading(second(20), {.arp_overflows = 8, .ndp_overflows = 9});
  CHECK(overflows.conditions(second(69)).size() == 2);
  CHECK(overflows.conditions(second(69)).at(0).code == "neighbor-table-full");
  CHECK(overflows.conditions(second(70)).at(0).subject == "ipv6");
  CHECK(overflows.conditions(second(80)).empty());
}

TEST_CASE("kernel tables: conntrack is full at its limit, or near it with new drops") {
  const auto is_full = [](const KernelTables& tables) {
    TableOverflows overflows;
    overflows.on_reading(second(0), {.conntrack_entries = 0, .conntrack_limit = 1000});
    overflows.on_reading(second(10), tables);
    CHECK(overflows.conditions(second(70)).empty());
    return !overflows.conditions(second(10)).empty();
  };
  CHECK(is_full({.conntrack_entries = 1000, .conntrack_limit = 1000}));
  CHECK(is_full({.conntrack_entries = 940, .conntrack_limit = 1000, .conntrack_drops = 1}));
  CHECK_FALSE(is_full({.conntrack_entries = 940, .conntrack_limit = 1000}));
  CHECK_FALSE(is_full({.conntrack_entries = 10, .conntrack_limit = 1000, .conntrack_drops = 1}));
  CHECK_FALSE(is_full({.conntrack_entries = 10, .conntrack_limit = 0}));
  CHECK_FALSE(is_full({}));
}

}  // namespace
}  // namespace weft::daemon::kernel_tables_test
