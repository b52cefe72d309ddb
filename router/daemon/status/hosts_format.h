// SPDX-License-Identifier: Apache-2.0
// All hosts of the mesh with their health, for `weave hosts`, the map and the metrics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/json.h"
#include "base/metrics_text.h"
#include "router/daemon/status/snapshot.h"
#include "router/health/reachability.h"

namespace weft::daemon {

// Combines gossip's links and routes with the data plane's relays, direct paths and missing keys.
health::PathFacts path_facts(const gossip::MeshStatus& mesh, std::map<PeerName, PeerName> routes,
                             const std::vector<dataplane::RelayedPeer>& relayed);
health::PathFacts path_facts(const Snapshot& snapshot);

// "ok", "degraded", "unknown", "unreachable" or "offline"
std::string_view host_state(const health::Host& host);
// Some of "gateway", "exit" and "admin".
std::vector<std::string> host_roles(const Snapshot& snapshot, const health::Host& host);
// Whole seconds before the snapshot; null for none.
nlohmann::ordered_json seconds_since(const Snapshot& snapshot, std::optional<TimePoint> time);

nlohmann::ordered_json hosts_report(const Snapshot& snapshot);
void add_host_metrics(const Snapshot& snapshot, MetricsText& out);

}  // namespace weft::daemon
