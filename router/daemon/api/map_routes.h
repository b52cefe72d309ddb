// SPDX-License-Identifier: Apache-2.0
// The part of the API that draws the map: the page, and what it asks for. Read only.
#pragma once

#include "router/daemon/api/api_call.h"

namespace weft::daemon {

std::span<const Route> map_routes();

}  // namespace weft::daemon
