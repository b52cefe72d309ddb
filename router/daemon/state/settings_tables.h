// SPDX-License-Identifier: Apache-2.0
// The tables of the state file with this host's settings: exposed addresses, and a token's options.
// Inner header of store.cc.
#pragma once

#include "router/daemon/state/sqlite.h"
#include "router/daemon/state/store.h"

namespace weft::daemon {

Result<> read_adopted(sqlite3* db, StoredState& state);
Result<> read_machine(sqlite3* db, StoredState& state);
// Both return false if a statement failed.
bool put_adopted(sqlite3* db, const AdoptedOptions& options);
bool put_exposed(sqlite3* db, const std::vector<Exposed>& exposed);

}  // namespace weft::daemon
