// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/name_tables.h"

namespace weft::daemon {
namespace {

// An entry is known by its name whatever the case.
constexpr const char* kMakeNames =
    "CREATE TABLE IF NOT EXISTS names(name TEXT COLLATE NOCASE, container TEXT, address TEXT,"
    "  version INTEGER, holder TEXT, PRIMARY KEY(name, container, address)) WITHOUT ROWID";
constexpr const char* kMakeSwitch =
    "CREATE TABLE IF NOT EXISTS name_server(is_on INTEGER, for_host INTEGER)";
// The value of is_on on a named host. Older versions take it for "on", and replace it when their
// user changes the setup, so the option does not return by itself with the next upgrade.
constexpr std::int64_t kOnAndNamed = 2;
constexpr const char* kMakeDocker = "CREATE TABLE IF NOT EXISTS docker(block TEXT, servers TEXT)";
constexpr const char* kMakeSearch = "CREATE TABLE IF NOT EXISTS docker_search(domains TEXT)";
constexpr const char* kMakeOptions = "CREATE TABLE IF NOT EXISTS docker_options(options TEXT)";
constexpr const char* kMakeMtu = "CREATE TABLE IF NOT EXISTS docker_mtu(mtu INTEGER)";
constexpr const char* kMakeAttached =
    "CREATE TABLE IF NOT EXISTS attached(ident TEXT PRIMARY KEY) WITHOUT ROWID";

// Calls `take` for each row, or never if there is no such table.
template <class Take>
Result<> each_row(sqlite3* db, std::string_view table, const char* sql, Take take) {
  const auto known = has_table(db, table);
  if (!known) return known.error();
  if (!*known) return {};
  Statement select(db, sql);
  while (select.step())
    take(select);
  return select.failed() ? Result<>(select.error()) : Result<>();
}

}  // namespace

Result<> read_names(sqlite3* db, StoredState& state) {
  auto read = each_row(db, "names", "SELECT name, container, address, version, holder FROM names",
                       [&](const Statement& row) {
                         const auto address = IpAddr::parse(row.text(2));
                         if (!address) return;
                         dns::Entry entry{.container = row.text(1),
                                          .origin = state.name.value_or(PeerName()),
                                          .address = *address,
                                          .name = row.text(0),
                                          .version = row.number(3)};
                         state.names.push_back({std::move(entry), row.text(4)});
                       });
  if (!read) return read;
  read = each_row(db, "name_server", "SELECT is_on, for_host FROM name_server",
                  [&](const Statement& row) {
                    state.name_server = {.on = row.number(0) != 0,
                                         .for_host = row.number(1) != 0,
                                         .named = row.number(0) == kOnAndNamed};
                  });
  if (!read) return read;
  read = each_row(db, "docker", "SELECT block, servers FROM docker", [&](const Statement& row) {
    state.docker = {.block = Cidr::parse(row.text(0)), .servers = row.text(1)};
  });
  if (!read) return read;
  read =
      each_row(db, "docker_search", "SELECT domains FROM docker_search", [&](const Statement& row) {
        if (state.docker.block) state.docker.search = row.text(0);
      });
  if (!read) return read;
  read = each_row(db, "docker_options", "SELECT options FROM docker_options",
                  [&](const Statement& row) {
                    if (state.docker.block) state.docker.options = row.text(0);
                  });
  if (!read) return read;
  read = each_row(db, "docker_mtu", "SELECT mtu FROM docker_mtu", [&](const Statement& row) {
    if (state.docker.block) state.docker.mtu = static_cast<int>(row.number(0));
  });
  if (!read) return read;
  return each_row(db, "attached", "SELECT ident FROM attached",
                  [&](const Statement& row) { state.attached.insert(row.text(0)); });
}

bool put_name(sqlite3* db, const peer::StoreName& stored) {
  const dns::Entry& entry = stored.entry;
  if (!run_all(db, {kMakeNames})) return false;
  if (!entry.registered()) {
    Statement erase(db, "DELETE FROM names WHERE name = ?1 AND container = ?2 AND address = ?3");
    erase.bind(1, entry.name).bind(2, entry.container).bind(3, entry.address.text()).step();
    return !erase.failed();
  }
  Statement insert(db, "INSERT OR REPLACE INTO names VALUES(?1, ?2, ?3, ?4, ?5)");
  insert.bind(1, entry.name).bind(2, entry.container).bind(3, entry.address.text());
  insert.bind(4, entry.version).bind(5, stored.holder).step();
  return !insert.failed();
}

bool put_name_server(sqlite3* db, const NameServerSwitch& wanted) {
  if (!run_all(db, {kMakeSwitch, "DELETE FROM name_server"})) return false;
  Statement insert(db, "INSERT INTO name_server VALUES(?1, ?2)");
  const std::int64_t is_on = wanted.on && wanted.named ? kOnAndNamed : std::int64_t{wanted.on};
  insert.bind(1, is_on).bind(2, std::int64_t{wanted.for_host}).step();
  return !insert.failed();
}

bool put_docker(sqlite3* db, const DockerSetup& setup) {
  if (!run_all(db,
               {kMakeDocker, "DELETE FROM docker", kMakeSearch, "DELETE FROM docker_search",
                kMakeOptions, "DELETE FROM docker_options", kMakeMtu, "DELETE FROM docker_mtu"}))
    return false;
  if (!setup.block) return true;
  Statement insert(db, "INSERT INTO docker VALUES(?1, ?2)");
  insert.bind(1, setup.block->text()).bind(2, setup.servers).step();
  Statement search(db, "INSERT INTO docker_search VALUES(?1)");
  search.bind(1, setup.search).step();
  Statement options(db, "INSERT INTO docker_options VALUES(?1)");
  options.bind(1, setup.options).step();
  Statement mtu(db, "INSERT INTO docker_mtu VALUES(?1)");
  mtu.bind(1, std::int64_t{setup.mtu}).step();
  return !insert.failed() && !search.failed() && !options.failed() && !mtu.failed();
}

bool put_attached(sqlite3* db, const std::set<std::string>& idents) {
  if (!run_all(db, {kMakeAttached, "DELETE FROM attached"})) return false;
  for (const std::string& ident : idents) {
    Statement insert(db, "INSERT INTO attached VALUES(?1)");
    insert.bind(1, ident).step();
    if (insert.failed()) return false;
  }
  return true;
}

}  // namespace weft::daemon
