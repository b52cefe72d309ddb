// SPDX-License-Identifier: Apache-2.0
// A thin wrapper of SQLite for the store, with errors as Results and handles that close.
#pragma once

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

#include <sqlite3.h>

#include "base/bytes.h"

namespace weft::daemon {

class Statement {
 public:
  Statement(sqlite3* db, const char* sql);

  Statement& bind(int column, std::string_view text);
  Statement& bind(int column, ByteView blob);
  Statement& bind(int column, std::int64_t number);
  // True while there is a row; false at the end or on an error (see failed()).
  bool step();
  // Makes it ready for new parameters. Preparing a statement costs more than running it.
  void reset() { sqlite3_reset(statement_.get()); }
  bool failed() const { return code_ != SQLITE_OK && code_ != SQLITE_ROW && code_ != SQLITE_DONE; }
  // The last error, for people: a damaged file (bad_value), or a disk that refused to read or
  // write.
  Error error() const;
  std::string text(int column) const;
  Bytes blob(int column) const;
  std::int64_t number(int column) const;

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* s) const { sqlite3_finalize(s); }
  };
  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
  int code_ = SQLITE_OK;
};

// An older weaver's file lacks the tables that are made when something is first stored in them.
Result<bool> has_table(sqlite3* db, std::string_view name);
// Runs statements without parameters. False at the first that fails.
bool run_all(sqlite3* db, std::initializer_list<const char*> statements);
// Reads one value from a file that another process may have open. Empty if that fails.
Bytes peek_blob(const std::string& path, const char* query);

class Database {
 public:
  // Opens or creates the file and checks it: Errc::bad_value means that it is not a sound database.
  // Errc::system means that it cannot be read, for whatever reason: it may be intact.
  static Result<Database> open(const std::string& path);

  Result<> run(const char* sql);
  // Why the last call could not write.
  Error write_error() const;
  sqlite3* handle() const { return db_.get(); }

 private:
  // Whether other processes may read the file beside us. That takes an index in a file of its own.
  enum class Sharing { shared, alone };
  static Result<Database> open(const std::string& path, Sharing sharing);

  struct Close {
    void operator()(sqlite3* db) const { sqlite3_close(db); }
  };
  std::unique_ptr<sqlite3, Close> db_;
};

}  // namespace weft::daemon
