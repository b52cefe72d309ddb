// SPDX-License-Identifier: Apache-2.0
// Caches the health checks that read the whole name table, which can have half a million entries.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/time_point.h"
#include "router/dns/core/table.h"

namespace weft::daemon {

class NameAudit {
 public:
  // Reads the table if it has changed. A large one is read less often: 5,000 names once a second.
  void refresh(TimePoint now, const dns::Table& table, const std::string& domain);

  // One name of each host that has names outside the domain.
  const std::map<PeerName, std::string>& other_domains() const { return other_domains_; }
  // See shared_service_names().
  const std::string& shared_services() const { return shared_services_; }

 private:
  std::optional<std::uint64_t> hash_;
  TimePoint read_at_;
  std::map<PeerName, std::string> other_domains_;
  std::string shared_services_;
};

}  // namespace weft::daemon
