// SPDX-License-Identifier: Apache-2.0
// GET /lookup: what a name or an address stands for, and where that is.
#pragma once

#include "router/daemon/api/api_call.h"

namespace weft::daemon {

std::span<const Route> lookup_routes();

}  // namespace weft::daemon
