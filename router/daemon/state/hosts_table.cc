// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/hosts_table.h"

#include <algorithm>
#include <map>

namespace weft::daemon {
namespace {

// An older version keeps known_hosts current but not this table, so a row may be outdated. It then
// holds only until that host reports.
Result<> read_mesh_addresses(sqlite3* db, std::vector<health::StoredHost>& hosts) {
  const auto exists = has_table(db, "host_addresses");
  if (!exists) return exists.error();
  if (!*exists) return {};
  std::map<std::string, std::vector<IpAddr>> addresses;
  Statement row(db, "SELECT name, address FROM host_addresses ORDER BY rowid");
  while (row.step()) {
    if (const auto address = IpAddr::parse(row.text(1))) addresses[row.text(0)].push_back(*address);
  }
  if (row.failed()) return row.error();
  for (health::StoredHost& host : hosts)
    host.mesh_addresses = addresses[host.name.text()];
  return {};
}

bool put_mesh_addresses(sqlite3* db, const std::vector<health::StoredHost>& hosts) {
  if (!run_all(db, {"CREATE TABLE IF NOT EXISTS host_addresses(name TEXT, address TEXT)",
                    "DELETE FROM host_addresses"}))
    return false;
  Statement insert(db, "INSERT INTO host_addresses VALUES(?1, ?2)");
  for (const health::StoredHost& host : hosts) {
    const std::string name = host.name.text();
    for (const IpAddr& address : host.mesh_addresses) {
      const std::string text = address.text();
      insert.reset();
      insert.bind(1, name).bind(2, text).step();
      if (insert.failed()) return false;
    }
  }
  return true;
}

}  // namespace

Result<> read_hosts(sqlite3* db, StoredState& state) {
  Statement signer(db, "SELECT value FROM meta WHERE key = 'signed-with'");
  if (const Bytes key = signer.step() ? signer.blob(0) : Bytes();
      key.size() == sizeof(crypto::HostKey::bytes)) {
    std::ranges::copy(key, state.trust.signed_with.emplace().bytes.begin());
  }
  if (signer.failed()) return signer.error();
  const auto exists = has_table(db, "known_hosts");
  if (!exists) return exists.error();
  if (!*exists) return {};
  Statement row(db,
                "SELECT name, nickname, address, version, last_seen, departed, listed, owner, "
                "announced FROM known_hosts");
  while (row.step()) {
    const auto name = PeerName::parse(row.text(0));
    if (!name) continue;
    state.hosts.push_back({.name = *name,
                           .nickname = row.text(1),
                           .address = row.text(2),
                           .version = row.text(3),
                           .last_seen = row.number(4),
                           .departed = row.number(5),
                           .listed = row.number(6) != 0,
                           .owner = row.number(7) != 0,
                           .announced = row.number(8) != 0});
  }
  if (row.failed()) return row.error();
  return read_mesh_addresses(db, state.hosts);
}

bool put_hosts(sqlite3* db, const std::vector<health::StoredHost>& hosts) {
  const bool ready =
      run_all(db, {"CREATE TABLE IF NOT EXISTS known_hosts(name TEXT PRIMARY KEY, nickname TEXT, "
                   "address TEXT, version TEXT, last_seen INTEGER, departed INTEGER, "
                   "listed INTEGER, owner INTEGER, announced INTEGER) WITHOUT ROWID",
                   "DELETE FROM known_hosts"});
  if (!ready) return false;
  Statement insert(db, "INSERT INTO known_hosts VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)");
  const auto put = [&insert](const health::StoredHost& host) {
    const std::string name = host.name.text();
    insert.reset();
    insert.bind(1, name).bind(2, host.nickname).bind(3, host.address).bind(4, host.version);
    insert.bind(5, host.last_seen).bind(6, host.departed).bind(7, std::int64_t{host.listed});
    insert.bind(8, std::int64_t{host.owner}).bind(9, std::int64_t{host.announced}).step();
    return !insert.failed();
  };
  return std::ranges::all_of(hosts, put) && put_mesh_addresses(db, hosts);
}

}  // namespace weft::daemon
