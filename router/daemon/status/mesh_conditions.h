// SPDX-License-Identifier: Apache-2.0
// Health conditions of this host's connections, and of its membership.
#pragma once

#include <chrono>

#include "base/condition.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// After a start, the hosts that were known before have this long to reconnect.
inline constexpr std::chrono::seconds kStartGrace{10};
// Only a host that has been offline for this long, while weaver ran, may be gone for good.
inline constexpr std::chrono::minutes kGoneAfter{5};

void add_mesh_conditions(const Snapshot& snapshot, Conditions& out);

// Whether `weave rmpeer` may be advised for this host.
bool may_be_gone(const Snapshot& snapshot, const health::Host& host);
// An ephemeral host has just stopped answering, which is how such hosts usually end.
bool may_be_vanishing(const Snapshot& snapshot, const health::Host& host);

}  // namespace weft::daemon
