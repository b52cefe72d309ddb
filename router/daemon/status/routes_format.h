// SPDX-License-Identifier: Apache-2.0
// Subnet routes and exit hosts in the status, the report and the metrics.
#pragma once

#include <string>
#include <vector>

#include "base/json/json.h"
#include "base/metrics_text.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// "192.168.2.0/24", "default", "default (IPv6)"
std::string route_label(const routes::Decision& decision);
// "via office1; office2 stands by"
std::string route_text(const routes::Decision& decision);

// "3 (2 active, 1 unreachable)"
std::string routes_summary(const RoutesStatus& status);
std::string status_subnet_routes(const Snapshot& snapshot);
nlohmann::ordered_json subnet_routes_report(const Snapshot& snapshot);
void add_route_conditions(const Snapshot& snapshot, Conditions& out);
void add_route_metrics(const RoutesStatus& status, MetricsText& out);

}  // namespace weft::daemon
