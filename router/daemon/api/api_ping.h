// SPDX-License-Identifier: Apache-2.0
// GET /ping: one round of `weave ping`, and for each host that does not reply, the step that
// failed.
#pragma once

#include <span>

#include "router/daemon/api/api_call.h"

namespace weft::daemon {

std::span<const Route> ping_routes();

}  // namespace weft::daemon
