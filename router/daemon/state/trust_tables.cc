// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/trust_tables.h"

#include <algorithm>

namespace weft::daemon {
namespace {

template <class Array>
bool copy_exactly(const Bytes& from, Array& to) {
  if (from.size() != to.size()) return false;
  std::ranges::copy(from, to.begin());
  return true;
}

Result<> read_document(sqlite3* db, trust::StoredTrust& out) {
  Statement row(db, "SELECT charter, given, strikes FROM charter");
  if (!row.step()) {
    if (row.failed()) return row.error();
    return {};
  }
  trust::StoreDocument stored{.document = row.blob(0), .tolerates_unlisted = true};
  auto revocations = trust::parse_revocations(row.blob(2));
  if (!revocations || !copy_exactly(row.blob(1), stored.given)) return {};
  stored.revocations = std::move(*revocations);
  out.document = std::move(stored);
  return {};
}

Result<> read_earlier(sqlite3* db, trust::StoredTrust& out) {
  Statement row(db, "SELECT digest FROM earlier_secrets ORDER BY place");
  while (row.step()) {
    trust::SecretDigest digest{};
    if (out.document && copy_exactly(row.blob(0), digest)) out.document->earlier.push_back(digest);
  }
  if (row.failed()) return row.error();
  return {};
}

Result<> read_traces(sqlite3* db, trust::StoredTrust& out) {
  Statement row(db, "SELECT trace, digest FROM secret_traces ORDER BY place");
  while (row.step()) {
    trust::KnownTrace known;
    trust::SecretDigest digest{};
    if (copy_exactly(row.blob(1), digest)) known.secret = digest;
    if (out.document && copy_exactly(row.blob(0), known.trace)) {
      out.document->traces.push_back(known);
    }
  }
  if (row.failed()) return row.error();
  return {};
}

Result<> read_met(sqlite3* db, trust::StoredTrust& out) {
  Statement row(db, "SELECT name, key, secret FROM met");
  while (row.step()) {
    const auto name = PeerName::parse(row.text(0));
    trust::Met met;
    if (name && copy_exactly(row.blob(1), met.key.bytes) && copy_exactly(row.blob(2), met.secret)) {
      out.met.emplace(*name, met);
    }
  }
  if (row.failed()) return row.error();
  return {};
}

Result<> read_guests(sqlite3* db, trust::StoredTrust& out) {
  Statement row(db, "SELECT name, record FROM guests");
  while (row.step()) {
    const auto name = PeerName::parse(row.text(0));
    auto record = trust::parse_guest_records(row.blob(1));
    if (name && record) out.guests.push_back({*name, std::move(*record)});
  }
  if (row.failed()) return row.error();
  return {};
}

Result<> read_signers(sqlite3* db, trust::StoredTrust& out) {
  Statement row(db, "SELECT name, key, abilities FROM signers");
  while (row.step()) {
    const auto name = PeerName::parse(row.text(0));
    crypto::HostKey key;
    std::array<Byte, 1> abilities{};
    if (name && copy_exactly(row.blob(1), key.bytes) && copy_exactly(row.blob(2), abilities))
      out.signers.push_back({*name, key, std::to_integer<std::uint8_t>(abilities[0])});
  }
  if (row.failed()) return row.error();
  return {};
}

// The table is empty. It exists once this host has begun to ignore unlisted hosts.
Result<> read_listed_only(sqlite3* /*db*/, trust::StoredTrust& out) {
  if (out.document) out.document->tolerates_unlisted = false;
  return {};
}

constexpr const char* kMetTable =
    "CREATE TABLE IF NOT EXISTS met(name TEXT PRIMARY KEY, key BLOB, secret BLOB) WITHOUT ROWID";

// In a table of its own: an older weaver reads table `charter` with the columns that it knows.
bool put_earlier(sqlite3* db, const std::vector<trust::SecretDigest>& digests) {
  if (!run_all(db, {"CREATE TABLE IF NOT EXISTS earlier_secrets(place INTEGER PRIMARY KEY, digest "
                    "BLOB)",
                    "DELETE FROM earlier_secrets"})) {
    return false;
  }
  for (const trust::SecretDigest& digest : digests) {
    Statement insert(db, "INSERT INTO earlier_secrets(digest) VALUES(?1)");
    insert.bind(1, ByteView(digest));
    insert.step();
    if (insert.failed()) return false;
  }
  return true;
}

// Likewise.
bool put_traces(sqlite3* db, const std::vector<trust::KnownTrace>& traces) {
  if (!run_all(db, {"CREATE TABLE IF NOT EXISTS secret_traces(place INTEGER PRIMARY KEY, trace "
                    "BLOB, digest BLOB)",
                    "DELETE FROM secret_traces"})) {
    return false;
  }
  return std::ranges::all_of(traces, [db](const trust::KnownTrace& known) {
    Statement insert(db, "INSERT INTO secret_traces(trace, digest) VALUES(?1, ?2)");
    insert.bind(1, ByteView(known.trace));
    insert.bind(2, known.secret ? ByteView(*known.secret) : ByteView());
    insert.step();
    return !insert.failed();
  });
}

}  // namespace

Result<trust::StoredTrust> read_trust(sqlite3* db) {
  trust::StoredTrust out;
  const auto read_if_there = [&](const char* table, auto read) -> Result<> {
    const auto exists = has_table(db, table);
    if (!exists) return exists.error();
    return *exists ? read(db, out) : Result<>();
  };
  if (auto done = read_if_there("charter", read_document); !done) return done.error();
  if (auto done = read_if_there("earlier_secrets", read_earlier); !done) return done.error();
  if (auto done = read_if_there("secret_traces", read_traces); !done) return done.error();
  if (auto done = read_if_there("met", read_met); !done) return done.error();
  if (auto done = read_if_there("guests", read_guests); !done) return done.error();
  if (auto done = read_if_there("signers", read_signers); !done) return done.error();
  if (auto done = read_if_there("listed_only", read_listed_only); !done) return done.error();
  return out;
}

bool put_document(sqlite3* db, const trust::StoreDocument& stored) {
  if (!run_all(db, {"CREATE TABLE IF NOT EXISTS charter(charter BLOB, given BLOB, strikes BLOB)",
                    "DELETE FROM charter"})) {
    return false;
  }
  if (!stored.tolerates_unlisted &&
      !run_all(db, {"CREATE TABLE IF NOT EXISTS listed_only(unused)"}))
    return false;
  const Bytes revocations = trust::write(stored.revocations);
  Statement insert(db, "INSERT INTO charter VALUES(?1, ?2, ?3)");
  insert.bind(1, ByteView(stored.document))
      .bind(2, ByteView(stored.given))
      .bind(3, ByteView(revocations));
  insert.step();
  return !insert.failed() && put_earlier(db, stored.earlier) && put_traces(db, stored.traces);
}

bool put_met(sqlite3* db, const trust::StoreMet& stored) {
  if (!run_all(db, {kMetTable})) return false;
  const std::string name = stored.name.text();
  Statement insert(db, "INSERT OR REPLACE INTO met VALUES(?1, ?2, ?3)");
  insert.bind(1, name).bind(2, ByteView(stored.met.key.bytes)).bind(3, ByteView(stored.met.secret));
  insert.step();
  return !insert.failed();
}

bool put_signer(sqlite3* db, const trust::StoreSigner& stored) {
  if (!run_all(db, {"CREATE TABLE IF NOT EXISTS signers(name TEXT PRIMARY KEY, key BLOB, abilities "
                    "BLOB) WITHOUT ROWID"})) {
    return false;
  }
  const bool keeps = stored.abilities != 0;
  const std::string name = stored.name.text();
  const std::array abilities{Byte{stored.abilities}};
  Statement statement(db, keeps ? "INSERT OR REPLACE INTO signers VALUES(?1, ?2, ?3)"
                                : "DELETE FROM signers WHERE name = ?1");
  statement.bind(1, name);
  if (keeps) statement.bind(2, ByteView(stored.key.bytes)).bind(3, ByteView(abilities));
  statement.step();
  return !statement.failed();
}

bool put_guest(sqlite3* db, const trust::StoreGuest& stored) {
  if (!run_all(db, {kMetTable,
                    "CREATE TABLE IF NOT EXISTS guests(name TEXT PRIMARY KEY, record BLOB)"})) {
    return false;
  }
  const std::string name = stored.name.text();
  const auto erase = [&](const char* sql) {
    Statement statement(db, sql);
    statement.bind(1, name).step();
    return !statement.failed();
  };
  if (stored.record.empty()) return erase("DELETE FROM guests WHERE name = ?1");
  if (!stored.record.expiries.empty() && !erase("DELETE FROM met WHERE name = ?1")) return false;
  const Bytes record = trust::write(stored.record);
  Statement insert(db, "INSERT OR REPLACE INTO guests VALUES(?1, ?2)");
  insert.bind(1, name).bind(2, ByteView(record)).step();
  return !insert.failed();
}

bool erase_membership(sqlite3* db) {
  return run_all(db, {"DROP TABLE IF EXISTS charter", "DROP TABLE IF EXISTS listed_only",
                      "DROP TABLE IF EXISTS earlier_secrets", "DROP TABLE IF EXISTS secret_traces",
                      "DROP TABLE IF EXISTS met", "DROP TABLE IF EXISTS guests"});
}

void erase_retired_passwords(sqlite3* db, const std::vector<peer::StoreOp>& committed) {
  const auto is_document = [](const peer::StoreOp& op) {
    return std::holds_alternative<trust::StoreDocument>(op);
  };
  // The commit stands even if this fails, and closing the file removes the log too.
  if (std::ranges::any_of(committed, is_document))
    (void)run_all(db, {"PRAGMA wal_checkpoint(TRUNCATE)"});
}

}  // namespace weft::daemon
