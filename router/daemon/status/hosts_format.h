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

namespace weft::daemon {

struct HostPath {
  std::string kind;  // "self", the overlay of a connection, "direct" or "relay"
  PeerName via{};    // of a relay: the neighbor that gets the packets
};
// Of the hosts that container traffic reaches now.
std::map<PeerName, HostPath> host_paths(const Snapshot& snapshot);

// "ok", "degraded", "unknown", "unreachable" or "offline"
std::string_view host_state(const health::Host& host);
// Some of "gateway", "exit" and "admin".
std::vector<std::string> host_roles(const Snapshot& snapshot, const health::Host& host);
// Whole seconds before the snapshot; null for none.
nlohmann::ordered_json seconds_since(const Snapshot& snapshot, std::optional<TimePoint> time);

nlohmann::ordered_json hosts_report(const Snapshot& snapshot);
void add_host_metrics(const Snapshot& snapshot, MetricsText& out);

}  // namespace weft::daemon
