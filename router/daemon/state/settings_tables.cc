// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/settings_tables.h"

#include <algorithm>

namespace weft::daemon {

Result<> read_adopted(sqlite3* db, StoredState& state) {
  const auto exists = has_table(db, "adopted_options");
  if (!exists) return exists.error();
  if (!*exists) return {};
  Statement row(db, "SELECT name, value, configured FROM adopted_options");
  while (row.step())
    state.adopted[row.text(0)] = {.value = row.text(1), .configured = row.text(2)};
  if (row.failed()) return row.error();
  return {};
}

Result<> read_machine(sqlite3* db, StoredState& state) {
  Statement row(db, "SELECT key, value FROM meta WHERE key IN ('machine', 'yielded')");
  while (row.step()) {
    if (row.text(0) == "machine") state.machine.uuid = row.text(1);
    if (row.text(0) == "yielded") state.machine.yielded = row.text(1) == "yes";
  }
  if (row.failed()) return row.error();
  return {};
}

bool put_adopted(sqlite3* db, const AdoptedOptions& options) {
  return run_all(
             db,
             {"CREATE TABLE IF NOT EXISTS adopted_options(name TEXT, value TEXT, configured TEXT)",
              "DELETE FROM adopted_options"}) &&
         std::ranges::all_of(options, [db](const auto& one) {
           Statement insert(db, "INSERT INTO adopted_options VALUES(?1, ?2, ?3)");
           insert.bind(1, one.first)
               .bind(2, one.second.value)
               .bind(3, one.second.configured)
               .step();
           return !insert.failed();
         });
}

bool put_exposed(sqlite3* db, const std::vector<Exposed>& exposed) {
  return run_all(db, {"DELETE FROM exposed"}) &&
         std::ranges::all_of(exposed, [db](const Exposed& one) {
           Statement insert(db, "INSERT OR REPLACE INTO exposed VALUES(?1, ?2)");
           insert.bind(1, one.address.text()).bind(2, std::int64_t{one.skip_nat ? 1 : 0}).step();
           return !insert.failed();
         });
}

}  // namespace weft::daemon
