// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/address_table.h"

#include <algorithm>
#include <utility>

namespace weft::daemon {

Result<gossip::PeerAddresses> read_address_book(sqlite3* db) {
  gossip::PeerAddresses out;
  const auto exists = has_table(db, "address_book");
  if (!exists) return exists.error();
  if (!*exists) return out;
  Statement row(db, "SELECT name, ip, port FROM address_book");
  while (row.step()) {
    const auto name = PeerName::parse(row.text(0));
    const auto ip = IpAddr::parse(row.text(1));
    const std::int64_t port = row.number(2);
    if (!name || !ip || port == 0 || !std::in_range<std::uint16_t>(port)) continue;
    out.emplace(*name, Endpoint{*ip, static_cast<std::uint16_t>(port)});
  }
  if (row.failed()) return row.error();
  return out;
}

bool put_address_book(sqlite3* db, const peer::StoreAddressBook& stored) {
  const bool ready = run_all(db, {"CREATE TABLE IF NOT EXISTS address_book(name TEXT PRIMARY KEY, "
                                  "ip TEXT, port INTEGER) WITHOUT ROWID",
                                  "DELETE FROM address_book"});
  return ready && std::ranges::all_of(stored.addresses, [db](const auto& entry) {
           const std::string name = entry.first.text();
           const std::string ip = entry.second.ip.text();
           Statement insert(db, "INSERT INTO address_book VALUES(?1, ?2, ?3)");
           insert.bind(1, name).bind(2, ip).bind(3, std::int64_t{entry.second.port}).step();
           return !insert.failed();
         });
}

}  // namespace weft::daemon
