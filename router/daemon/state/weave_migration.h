// SPDX-License-Identifier: Apache-2.0
// Migration of Weave Net's state, once, at the first start on a host that it served: takes peer
// name, ring, addresses and targets from its database. That file is never written; a note beside
// our own state keeps it from being read again after a reset or the loss of our state.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "router/daemon/state/store.h"

namespace weft::daemon {

struct MigratedState {
  std::optional<PeerName> name;  // Weave's, if its state is now in the store
  std::vector<LogLine> notices;
};

struct MigrationSource {
  std::string db_prefix;          // as --db-prefix
  std::optional<PeerName> given;  // by --name: the state of another name is not taken
};

// Call before a name is chosen. Fails if Weave is running and holds its database. A database that
// cannot be read is left alone with a notice, since the peers can send the ring.
Result<MigratedState, Failure> migrate_weave_state(const MigrationSource& where, Store& store);
// Tells when Weave last wrote its database, and whether that was after weaver wrote its state. Look
// before the state is opened, which writes to it.
struct WeaveTurn {
  std::int64_t wrote = 0;  // nanoseconds since 1970; 0: there is no such database
  bool after_us = false;

  static WeaveTurn look(const std::string& db_prefix);
  // True if Weave has served this host since the state was in use, so that its ring and holders of
  // addresses are outdated. Stays true over failed starts, until `Store::set_weave_seen(wrote)`.
  bool outdates(const StoredState& stored) const;
  Result<> note(const StoredState& stored, Store& store) const;
};
// Whom Weave has given addresses, by its database, if that is this peer's and can be read.
ipam::OwnedMap given_by_weave(const std::string& db_prefix, PeerName us);
// Call after the name was stored: from now on Weave's database is ignored.
Result<> end_migration(const std::string& db_prefix);

// Where Weave's database may be.
std::vector<std::string> weave_database_paths(const std::string& db_prefix);

}  // namespace weft::daemon
