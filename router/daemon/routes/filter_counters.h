// SPDX-License-Identifier: Apache-2.0
// Reads the drop counters of the forwarding filter. The kernel's begin at zero whenever the table
// is replaced, so this keeps the totals.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ip_addr.h"
#include "base/time_point.h"
#include "router/host/linux/nft.h"

namespace weft::daemon {

class FilterCounters {
 public:
  FilterCounters();

  // Adds what the kernel has counted since the last call. It ignores the table of an earlier run.
  void read(TimePoint now, Family family);
  void on_table_replaced(Family family) { seen_[family].clear(); }
  // Docker's bridges, as the filter in the kernel has them.
  std::set<std::string> read_docker_bridges();
  // The static addresses whose clients the table in the kernel does not masquerade.
  std::set<Ipv4Addr> read_published_static();

  const std::map<std::string, std::uint64_t>& totals() const { return totals_; }  // by reason
  bool has_dropped_recently(const std::string& docker_bridge, Family family) const {
    return dropped_at_.contains({docker_bridge, family});
  }

 private:
  std::vector<linux_net::NftRule> rules_of(Family family, const char* chain);

  std::optional<linux_net::Nft> nft_;
  std::map<Family, std::map<std::uint64_t, std::uint64_t>> seen_;  // packets by the rule's handle
  std::map<std::string, std::uint64_t> totals_;
  std::map<std::pair<std::string, Family>, TimePoint> dropped_at_;
};

}  // namespace weft::daemon
