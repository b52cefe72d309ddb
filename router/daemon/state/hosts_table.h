// SPDX-License-Identifier: Apache-2.0
// The table of the state file with all known hosts, and those that have left. Inner header of
// store.cc.
#pragma once

#include <vector>

#include "router/daemon/state/sqlite.h"
#include "router/daemon/state/store.h"

namespace weft::daemon {

// Reads `hosts` and `signed_with`. Leaves out damaged rows: such a host is listed again when it is
// next seen.
Result<> read_hosts(sqlite3* db, StoredState& state);
// Replaces all. Returns false if a statement failed.
bool put_hosts(sqlite3* db, const std::vector<health::StoredHost>& hosts);

}  // namespace weft::daemon
