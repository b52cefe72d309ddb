// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/sqlite.h"

#include <algorithm>
#include <cerrno>
#include <string_view>

#include "base/text.h"

namespace weft::daemon {
namespace {

constexpr Error kDamaged{.code = Errc::bad_value, .what = "the state file is damaged"};

bool of_damage(int code) {
  return code == SQLITE_CORRUPT || code == SQLITE_NOTADB;
}

// SQLite keeps no errno for a full disk, nor for a read-only file.
int errno_of(sqlite3* db, int code) {
  switch (code & 0xff) {
    case SQLITE_FULL:
      return ENOSPC;
    case SQLITE_READONLY:
      return EROFS;
    default:
      return sqlite3_system_errno(db);
  }
}

Error refused(sqlite3* db, int code, std::string_view what) {
  if (of_damage(code)) return kDamaged;
  return {.code = Errc::system, .sys_errno = errno_of(db, code), .what = what};
}

// quick_check reports pages that it could not read as damage: "… error code=266". The lower byte is
// the kind of error.
bool of_reading(std::string_view finding) {
  constexpr std::string_view kMark = "error code=";
  const std::size_t at = finding.find(kMark);
  if (at == std::string_view::npos) return false;
  const std::string_view rest = finding.substr(at + kMark.size());
  const auto code = parse_u64(rest.substr(0, rest.find_first_not_of("0123456789")));
  return code && (*code & 0xff) == SQLITE_IOERR;
}

}  // namespace

Error Statement::error() const {
  if (of_damage(code_)) return kDamaged;
  constexpr std::string_view kReading = "the state file cannot be read";
  if (!statement_) return {.code = Errc::system, .what = kReading};
  const bool reads = sqlite3_stmt_readonly(statement_.get()) != 0;
  return refused(sqlite3_db_handle(statement_.get()), code_,
                 reads ? kReading : "the state file cannot be written");
}

Statement::Statement(sqlite3* db, const char* sql) {
  sqlite3_stmt* statement = nullptr;
  code_ = sqlite3_prepare_v2(db, sql, -1, &statement, nullptr);
  statement_.reset(statement);
}

Statement& Statement::bind(int column, std::string_view text) {
  if (statement_) {
    sqlite3_bind_text(statement_.get(), column, text.data(), static_cast<int>(text.size()),
                      SQLITE_TRANSIENT);
  }
  return *this;
}

Statement& Statement::bind(int column, ByteView blob) {
  if (statement_) {
    sqlite3_bind_blob(statement_.get(), column, blob.data(), static_cast<int>(blob.size()),
                      SQLITE_TRANSIENT);
  }
  return *this;
}

Statement& Statement::bind(int column, std::int64_t number) {
  if (statement_) sqlite3_bind_int64(statement_.get(), column, number);
  return *this;
}

bool Statement::step() {
  if (!statement_) return false;
  code_ = sqlite3_step(statement_.get());
  return code_ == SQLITE_ROW;
}

std::string Statement::text(int column) const {
  const auto* at = reinterpret_cast<const char*>(sqlite3_column_text(statement_.get(), column));
  if (at == nullptr) return {};
  return {at, static_cast<std::size_t>(sqlite3_column_bytes(statement_.get(), column))};
}

Bytes Statement::blob(int column) const {
  const auto* at = static_cast<const Byte*>(sqlite3_column_blob(statement_.get(), column));
  if (at == nullptr) return {};
  return {at, at + sqlite3_column_bytes(statement_.get(), column)};
}

std::int64_t Statement::number(int column) const {
  return sqlite3_column_int64(statement_.get(), column);
}

bool run_all(sqlite3* db, std::initializer_list<const char*> statements) {
  return std::ranges::all_of(statements, [db](const char* sql) {
    Statement statement(db, sql);
    statement.step();
    return !statement.failed();
  });
}

Result<bool> has_table(sqlite3* db, std::string_view name) {
  Statement table(db, "SELECT 1 FROM sqlite_master WHERE name = ?1");
  table.bind(1, name);
  if (table.step()) return true;
  if (table.failed()) return table.error();
  return false;
}

namespace {

Result<> quick_check(sqlite3* db) {
  Statement check(db, "PRAGMA quick_check(1)");
  if (!check.step()) return check.error();
  const std::string said = check.text(0);
  if (said == "ok") return {};
  if (!of_reading(said)) return kDamaged;
  return refused(db, sqlite3_errcode(db), "the state file cannot be read");
}

}  // namespace

Bytes peek_blob(const std::string& path, const char* query) {
  constexpr int kCommitMs = 5000;  // a running weaver may be writing
  sqlite3* db = nullptr;
  Bytes value;
  if (sqlite3_open_v2(path.c_str(), &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK) {
    sqlite3_busy_timeout(db, kCommitMs);
    Statement select(db, query);
    if (select.step()) value = select.blob(0);
  }
  sqlite3_close(db);
  return value;
}

Result<Database> Database::open(const std::string& path) {
  auto database = open(path, Sharing::shared);
  if (database || database.error().code != Errc::system) return database;
  // On a full disk there is no room for the shared index; alone we have it in memory.
  return open(path, Sharing::alone);
}

Result<Database> Database::open(const std::string& path, Sharing sharing) {
  Database database;
  sqlite3* db = nullptr;
  int code =
      sqlite3_open_v2(path.c_str(), &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, nullptr);
  database.db_.reset(db);
  if (code != SQLITE_OK) {
    return Error{.code = Errc::system,
                 .sys_errno = db == nullptr ? 0 : errno_of(db, code),
                 .what = "the state file cannot be opened"};
  }
  sqlite3_busy_timeout(db, 2000);
  sqlite3_extended_result_codes(db, 0);
  if (sharing == Sharing::alone) {
    if (auto set = database.run("PRAGMA locking_mode=EXCLUSIVE"); !set) return set.error();
  }
  if (auto sound = quick_check(db); !sound) return sound.error();
  for (const char* pragma :
       {"PRAGMA journal_mode=WAL", "PRAGMA synchronous=FULL", "PRAGMA secure_delete=ON"}) {
    if (auto set = database.run(pragma); !set) return set.error();
  }
  return database;
}

Result<> Database::run(const char* sql) {
  int code = sqlite3_exec(db_.get(), sql, nullptr, nullptr, nullptr);
  if (code == SQLITE_OK) return {};
  return write_error();
}

Error Database::write_error() const {
  return refused(db_.get(), sqlite3_errcode(db_.get()), "the state file cannot be written");
}

}  // namespace weft::daemon
