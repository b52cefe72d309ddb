// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/route_memory.h"

#include <algorithm>

#include "router/daemon/state/sqlite.h"

namespace weft::daemon {
namespace {

// Older versions skip these rows.
constexpr std::string_view kExitSubject = "exit ";     // a peer name follows
constexpr std::string_view kLanPeerSubject = "peer ";  // an address follows

}  // namespace

Result<> read_route_memory(sqlite3* db, RouteMemory& memory) {
  const auto exists = has_table(db, "route_memory");
  if (!exists) return exists.error();
  if (!*exists) return {};
  Statement row(db, "SELECT subject, nickname FROM route_memory");
  while (row.step()) {
    if (const auto prefix = IpNet::parse(row.text(0))) {
      memory.needs_own_route.insert(*prefix);
    } else if (const auto name = PeerName::parse(row.text(0))) {
      memory.nicknames[*name] = row.text(1);
    } else if (row.text(0).starts_with(kExitSubject)) {
      memory.exit_client =
          PeerName::parse(row.text(0).substr(kExitSubject.size())).value_or(PeerName());
      memory.exit_word = row.text(1);
    } else if (row.text(0).starts_with(kLanPeerSubject)) {
      if (const auto address = IpAddr::parse(row.text(0).substr(kLanPeerSubject.size())))
        memory.lan_peers.insert(*address);
    }
  }
  if (row.failed()) return row.error();
  return {};
}

bool put_route_memory(sqlite3* db, const RouteMemory& memory) {
  if (!run_all(db, {"CREATE TABLE IF NOT EXISTS route_memory(subject TEXT, nickname TEXT)",
                    "DELETE FROM route_memory"})) {
    return false;
  }
  Statement insert(db, "INSERT INTO route_memory VALUES(?1, ?2)");
  const auto put = [&insert](const std::string& subject, const std::string& nickname) {
    insert.reset();
    insert.bind(1, subject).bind(2, nickname).step();
    return !insert.failed();
  };
  if (!memory.exit_word.empty() &&
      !put(std::string(kExitSubject) + memory.exit_client.text(), memory.exit_word)) {
    return false;
  }
  for (const IpAddr& address : memory.lan_peers) {
    if (!put(std::string(kLanPeerSubject) + address.text(), "")) return false;
  }
  return std::ranges::all_of(memory.needs_own_route,
                             [&](const IpNet& prefix) { return put(prefix.text(), ""); }) &&
         std::ranges::all_of(memory.nicknames,
                             [&](const auto& host) { return put(host.first.text(), host.second); });
}

}  // namespace weft::daemon
