// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/name_audit.h"

#include "router/daemon/dns/compose_names.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {

void NameAudit::refresh(TimePoint now, const dns::Table& table, const std::string& domain) {
  constexpr std::chrono::microseconds kPausePerEntry{200};
  const Duration pause = kPausePerEntry * static_cast<Duration::rep>(table.size());
  if (hash_ == table.hash() || (hash_ && now < read_at_ + pause)) return;
  hash_ = table.hash();
  read_at_ = now;
  const std::vector<dns::Entry> entries = table.entries();
  shared_services_ = shared_service_names(entries, domain);
  other_domains_.clear();
  for (const dns::Entry& entry : entries) {
    if (entry.alive() && !dns::is_below(dns::lower_case(entry.name), domain)) {
      other_domains_.try_emplace(entry.origin, entry.name);
    }
  }
}

}  // namespace weft::daemon
