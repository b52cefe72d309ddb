// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/weave_migration.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"
#include "ipam-crdt/boltdb.h"
#include "ipam-crdt/weave_db.h"

namespace weft::daemon {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kNote =
    "weaver keeps its own state here. The database that Weave Net may have left beside it is not\n"
    "read again. To read it once more: stop weaver, remove this file and weft.db.\n";

std::string note_path(const std::string& db_prefix) {
  return db_prefix + "weft.moved";
}

// Weave names its file after its --db-prefix, which its manifest and its script set differently.
std::optional<std::string> find_database(const std::string& db_prefix) {
  for (const std::string& path : weave_database_paths(db_prefix)) {
    if (const auto info = os::stat_file(path); info && S_ISREG(info->st_mode)) return path;
  }
  return std::nullopt;
}

// In nanoseconds since 1970; 0 if there is no such file.
std::int64_t written_at(const std::string& path) {
  const auto info = os::stat_file(path);
  if (!info) return 0;
  return std::int64_t{info->st_mtim.tv_sec} * 1'000'000'000 + info->st_mtim.tv_nsec;
}

constexpr Error kWeaveRuns{.code = Errc::conflict, .what = "Weave is running on this host"};

// Takes Bolt's own lock, which is exclusive while Weave runs.
Result<ipam::WeaveDatabase> read_database(const std::string& path) {
  const UniqueFd lock = os::open_file(path, O_RDONLY);
  if (lock.valid() && ::flock(lock.value(), LOCK_SH | LOCK_NB) != 0) {
    return kWeaveRuns;
  }
  const auto text = os::read_file(path, ipam::kBoltFileMax);
  if (text) return ipam::parse_weave_database(as_bytes(*text));
  Error error = text.error();
  error.what = error.code == Errc::too_large ? "the file is too large" : "the file cannot be read";
  return error;
}

std::vector<peer::StoreOp> as_ops(ipam::WeaveDatabase database) {
  std::vector<peer::StoreOp> ops;
  if (database.ring) ops.emplace_back(ipam::effect::StoreRing{std::move(*database.ring)});
  for (auto& [owner, addresses] : database.owned) {
    if (addresses.empty()) continue;
    ops.emplace_back(ipam::effect::StoreOwned{.owner = owner, .addresses = std::move(addresses)});
  }
  ops.emplace_back(peer::StoreTargets{std::move(database.direct_peers)});
  return ops;
}

LogLine notice(LogLevel level, std::string text) {
  return {.level = level, .component = "store", .text = std::move(text)};
}

// Returns the database, unless it is another peer's or unreadable.
std::optional<ipam::WeaveDatabase> take(Result<ipam::WeaveDatabase> database,
                                        const std::string& path, const MigrationSource& where,
                                        MigratedState& out) {
  auto refuse = [&](const std::string& why) {
    out.notices.push_back(
        notice(LogLevel::warning, "Weave's database " + path + " is not taken over: " + why +
                                      "; the ring will be requested from the peers"));
    return std::nullopt;
  };
  if (!database) return refuse(to_string(database.error()));
  if (!database->name) return refuse("it holds no peer name");
  if (where.given && *where.given != *database->name) {
    return refuse("it is that of " + database->name->text() + ", but --name says " +
                  where.given->text());
  }
  return std::move(*database);
}

}  // namespace

Result<MigratedState, Failure> migrate_weave_state(const MigrationSource& where, Store& store) {
  MigratedState out;
  auto stored = store.load();
  if (!stored) return Failure::of(stored.error(), store.path(), "check the disk");
  if (stored->name || os::stat_file(note_path(where.db_prefix))) return out;
  auto path = find_database(where.db_prefix);
  if (!path) return out;
  auto read = read_database(*path);
  if (!read && read.error() == kWeaveRuns) {
    return Failure::of(kWeaveRuns, *path, "stop it first; its containers keep their addresses");
  }
  auto database = take(std::move(read), *path, where, out);
  if (!database) return out;
  out.name = database->name;
  std::string what = std::to_string(database->owned.size()) + " holders of addresses" +
                     (database->ring ? " and the ring" : "");
  if (auto done = store.commit(as_ops(std::move(*database))); !done) {
    return Failure::of(done.error(), store.path(), "check the disk");
  }
  out.notices.push_back(notice(LogLevel::info, "migrated from Weave: the name " + out.name->text() +
                                                   ", " + what + " were taken from Weave's " +
                                                   *path + ", which is left as it is"));
  return out;
}

ipam::OwnedMap given_by_weave(const std::string& db_prefix, PeerName us) {
  const auto path = find_database(db_prefix);
  if (!path) return {};
  auto database = read_database(*path);
  if (!database || database->name != us) return {};
  return std::move(database->owned);
}

WeaveTurn WeaveTurn::look(const std::string& db_prefix) {
  WeaveTurn turn;
  if (const auto database = find_database(db_prefix)) turn.wrote = written_at(*database);
  const std::string ours = db_prefix + "weft.db";
  const std::int64_t last = std::max(written_at(ours), written_at(ours + "-wal"));
  turn.after_us = last != 0 && turn.wrote > last;
  return turn;
}

bool WeaveTurn::outdates(const StoredState& stored) const {
  if (wrote == 0) return false;
  return stored.weave_seen ? *stored.weave_seen != wrote : after_us;
}

Result<> WeaveTurn::note(const StoredState& stored, Store& store) const {
  const bool outdated = outdates(stored);
  if (stored.weave_seen && (outdated || *stored.weave_seen == wrote)) return {};
  return store.set_weave_seen(outdated ? 0 : wrote);
}

Result<> end_migration(const std::string& db_prefix) {
  const std::string path = note_path(db_prefix);
  if (os::stat_file(path)) return {};
  const auto written = os::create_file(path, kNote, 0600);
  if (written) return {};
  return Error{Errc::system, written.error().sys_errno, "the marker file cannot be written"};
}

std::vector<std::string> weave_database_paths(const std::string& db_prefix) {
  const fs::path directory = fs::path(db_prefix).parent_path();
  return {db_prefix + "data.db", directory / "weave-netdata.db", directory / "weavedata.db"};
}

}  // namespace weft::daemon
