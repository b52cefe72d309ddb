// SPDX-License-Identifier: Apache-2.0
// Keeps the nftables rules for the DNS queries of Docker's containers (dns_rules.h), and reads from
// their counters whether a firewall drops such queries.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time_point.h"
#include "router/host/linux/dns_rules.h"

namespace weft::daemon {

class DockerQueries {
 public:
  // Call it every few seconds. Nothing: no rules are wanted.
  void keep(TimePoint now, const std::optional<linux_net::DnsRules>& wanted);
  void forget_drops() { dropped_at_.reset(); }
  bool dropped() const { return dropped_at_.has_value(); }

 private:
  bool failed_ = false;
  std::optional<linux_net::DnsRules> applied_;
  std::uint64_t arrived_ = 0, passed_ = 0;
  std::optional<TimePoint> dropped_at_;
};

}  // namespace weft::daemon
