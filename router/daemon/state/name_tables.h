// SPDX-License-Identifier: Apache-2.0
// The tables of the state file that concern names and the containers that have them. An older
// weaver ignores them, and its file has none: they are made when something is first stored. Inner
// header of store.cc.
#pragma once

#include "router/daemon/state/sqlite.h"
#include "router/daemon/state/store.h"

namespace weft::daemon {

// Fills `names`, `name_server`, `docker` and `attached`. Invalid entries are skipped.
Result<> read_names(sqlite3* db, StoredState& state);
// These return false if a statement failed.
bool put_name(sqlite3* db, const peer::StoreName& stored);
bool put_name_server(sqlite3* db, const NameServerSwitch& wanted);
bool put_docker(sqlite3* db, const DockerSetup& setup);
bool put_attached(sqlite3* db, const std::set<std::string>& idents);

}  // namespace weft::daemon
