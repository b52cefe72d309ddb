// SPDX-License-Identifier: Apache-2.0
// The health conditions that follow from a snapshot's facts. Their number is bounded.
#pragma once

#include "base/condition.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// Does not read the snapshot's own `conditions`.
Conditions diagnose(const Snapshot& snapshot);

}  // namespace weft::daemon
