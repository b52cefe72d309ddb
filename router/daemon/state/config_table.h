// SPDX-License-Identifier: Apache-2.0
// The table of the state file with the signed documents of the channel "weft-config", one of each
// kind. Inner header of store.cc.
#pragma once

#include <vector>

#include "router/daemon/state/sqlite.h"
#include "router/peer/config_news.h"

namespace weft::daemon {

// Leaves out what is damaged: other hosts send it again.
Result<std::vector<peer::StoreConfig>> read_config_documents(sqlite3* db);
// Returns false if a statement failed.
bool put_config_document(sqlite3* db, const peer::StoreConfig& stored);
bool erase_config_document(sqlite3* db, trust::ConfigKind kind);

}  // namespace weft::daemon
