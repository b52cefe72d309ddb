// SPDX-License-Identifier: Apache-2.0
// The tables of the state file with the peers' addresses. Older weavers leave them alone.
#pragma once

#include "router/daemon/state/sqlite.h"
#include "router/peer/store_op.h"

namespace weft::daemon {

// Rows that cannot be parsed are skipped: gossip brings those addresses again.
Result<peer::StoreAddressBook> read_address_book(sqlite3* db);
bool put_address_book(sqlite3* db, const peer::StoreAddressBook& stored);

}  // namespace weft::daemon
