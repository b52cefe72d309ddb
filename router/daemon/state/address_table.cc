// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/address_table.h"

#include <algorithm>
#include <utility>

namespace weft::daemon {
namespace {

// `query` selects a name, an address and a port.
Result<> read_peer_addresses(sqlite3* db, const char* query, gossip::PeerAddresses& out) {
  Statement row(db, query);
  while (row.step()) {
    const auto name = PeerName::parse(row.text(0));
    const auto ip = IpAddr::parse(row.text(1));
    const std::int64_t port = row.number(2);
    if (!name || !ip || port == 0 || !std::in_range<std::uint16_t>(port)) continue;
    out.emplace(*name, Endpoint{*ip, static_cast<std::uint16_t>(port)});
  }
  if (row.failed()) return row.error();
  return {};
}

Result<> read_target_peers(sqlite3* db, gossip::PeersByTarget& out) {
  Statement row(db, "SELECT target, ip, name FROM target_peers");
  while (row.step()) {
    const auto ip = IpAddr::parse(row.text(1));
    const auto name = PeerName::parse(row.text(2));
    if (ip && name) out.emplace(std::pair(row.text(0), *ip), *name);
  }
  if (row.failed()) return row.error();
  return {};
}

bool put_other_addresses(sqlite3* db, const peer::StoreAddressBook& stored) {
  const auto put_outside = [&](const auto& entry) {
    const auto inside = stored.addresses.find(entry.first);
    if (inside == stored.addresses.end()) return true;
    const std::string name = entry.first.text();
    const std::string private_ip = inside->second.ip.text();
    const std::string ip = entry.second.ip.text();
    Statement insert(db, "INSERT INTO public_addresses VALUES(?1, ?2, ?3, ?4)");
    insert.bind(1, name).bind(2, private_ip).bind(3, ip);
    insert.bind(4, std::int64_t{entry.second.port}).step();
    return !insert.failed();
  };
  const auto put_target = [db](const auto& entry) {
    const std::string ip = entry.first.second.text();
    const std::string name = entry.second.text();
    Statement insert(db, "INSERT INTO target_peers VALUES(?1, ?2, ?3)");
    insert.bind(1, entry.first.first).bind(2, ip).bind(3, name).step();
    return !insert.failed();
  };
  return run_all(db, {"CREATE TABLE IF NOT EXISTS public_addresses(name TEXT, private_ip TEXT, ip "
                      "TEXT, port INTEGER)",
                      "CREATE TABLE IF NOT EXISTS target_peers(target TEXT, ip TEXT, name TEXT)",
                      "DELETE FROM public_addresses", "DELETE FROM target_peers"}) &&
         std::ranges::all_of(stored.other.outside, put_outside) &&
         std::ranges::all_of(stored.other.targets, put_target);
}

}  // namespace

Result<peer::StoreAddressBook> read_address_book(sqlite3* db) {
  peer::StoreAddressBook out;
  auto exists = has_table(db, "address_book");
  if (!exists) return exists.error();
  if (!*exists) return out;
  auto done = read_peer_addresses(db, "SELECT name, ip, port FROM address_book", out.addresses);
  if (!done) return done.error();
  exists = has_table(db, "public_addresses");
  if (!exists) return exists.error();
  if (!*exists) return out;
  // After a rollback, the older weaver may have changed the address book.
  done = read_peer_addresses(db,
                             "SELECT p.name, p.ip, p.port FROM public_addresses p JOIN "
                             "address_book b ON b.name = p.name AND b.ip = p.private_ip",
                             out.other.outside);
  if (done) done = read_target_peers(db, out.other.targets);
  if (!done) return done.error();
  return out;
}

bool put_address_book(sqlite3* db, const peer::StoreAddressBook& stored) {
  const bool ready = run_all(db, {"CREATE TABLE IF NOT EXISTS address_book(name TEXT PRIMARY KEY, "
                                  "ip TEXT, port INTEGER) WITHOUT ROWID",
                                  "DELETE FROM address_book"}) &&
                     put_other_addresses(db, stored);
  return ready && std::ranges::all_of(stored.addresses, [db](const auto& entry) {
           const std::string name = entry.first.text();
           const std::string ip = entry.second.ip.text();
           Statement insert(db, "INSERT INTO address_book VALUES(?1, ?2, ?3)");
           insert.bind(1, name).bind(2, ip).bind(3, std::int64_t{entry.second.port}).step();
           return !insert.failed();
         });
}

}  // namespace weft::daemon
