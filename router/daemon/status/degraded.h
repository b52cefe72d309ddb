// SPDX-License-Identifier: Apache-2.0
// Health problems, as sentences that name the fix.
#pragma once

#include <string>
#include <vector>

#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// Checks everything in the snapshot but its own `degraded`. The number of sentences is bounded.
std::vector<std::string> degraded(const Snapshot& snapshot);

// Appends advice on links that use the TCP fallback. They work, so they are not problems.
void add_tcp_advice(const Snapshot& snapshot, std::vector<std::string>& out);

}  // namespace weft::daemon
