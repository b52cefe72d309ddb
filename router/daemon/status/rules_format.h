// SPDX-License-Identifier: Apache-2.0
// Access rules in the status, the report and the metrics.
#pragma once

#include <string>
#include <vector>

#include "base/json/json.h"
#include "base/metrics_text.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// "4 (enforced on 5 of 5 hosts)"
std::string access_rules_summary(const AccessRulesStatus& status);
nlohmann::ordered_json access_rules_report(const AccessRulesStatus& status);
void add_access_rules_conditions(const Snapshot& snapshot, Conditions& out);
// Adds a problem to each listed host that claims another's address, whatever its own report says.
void mark_address_claimants(Snapshot& snapshot);
// Shows the problem of a host that reports on the rules, but not on its health.
void mark_older_hosts(Snapshot& snapshot);
void add_access_rules_metrics(const AccessRulesStatus& status, MetricsText& out);

}  // namespace weft::daemon
