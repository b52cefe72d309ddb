// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/config_table.h"

#include <utility>

namespace weft::daemon {

Result<std::vector<peer::StoreConfig>> read_config_documents(sqlite3* db) {
  std::vector<peer::StoreConfig> out;
  const auto exists = has_table(db, "documents");
  if (!exists) return exists.error();
  if (!*exists) return out;
  Statement row(db, "SELECT document FROM documents");
  while (row.step()) {
    auto document = trust::parse_config_document(row.blob(0));
    if (document && trust::is_signed(*document)) out.push_back({std::move(*document)});
  }
  if (row.failed()) return row.error();
  return out;
}

bool put_config_document(sqlite3* db, const peer::StoreConfig& stored) {
  if (!run_all(db,
               {"CREATE TABLE IF NOT EXISTS documents(kind INTEGER PRIMARY KEY, document BLOB)"})) {
    return false;
  }
  const Bytes document = trust::write(stored.document);
  Statement insert(db, "INSERT OR REPLACE INTO documents VALUES(?1, ?2)");
  insert.bind(1, static_cast<std::int64_t>(stored.document.kind)).bind(2, ByteView(document));
  insert.step();
  return !insert.failed();
}

bool erase_config_document(sqlite3* db, trust::ConfigKind kind) {
  if (const auto exists = has_table(db, "documents"); !exists || !*exists)
    return exists.has_value();
  Statement erase(db, "DELETE FROM documents WHERE kind = ?1");
  erase.bind(1, static_cast<std::int64_t>(kind)).step();
  return !erase.failed();
}

}  // namespace weft::daemon
