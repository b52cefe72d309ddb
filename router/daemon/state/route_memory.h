// SPDX-License-Identifier: Apache-2.0
// The state file's table of what a host remembers about the mesh's routes.
#pragma once

#include "base/result.h"
#include "router/routes/route_memory.h"

struct sqlite3;

namespace weft::daemon {

using routes::RouteMemory;

Result<> read_route_memory(sqlite3* db, RouteMemory& memory);
bool put_route_memory(sqlite3* db, const RouteMemory& memory);

}  // namespace weft::daemon
