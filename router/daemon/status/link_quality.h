// SPDX-License-Identifier: Apache-2.0
// Conditions and metrics of the paths that work, but poorly: their loss, round-trip time and MTU.
#pragma once

#include "base/metrics_text.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

void add_quality_conditions(const Snapshot& snapshot, Conditions& out);
void add_quality_metrics(const Snapshot& snapshot, MetricsText& out);

}  // namespace weft::daemon
