// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/store.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/config/file_access.h"
#include "router/daemon/state/address_table.h"
#include "router/daemon/state/config_table.h"
#include "router/daemon/state/file_lock.h"
#include "router/daemon/state/hosts_table.h"
#include "router/daemon/state/name_tables.h"
#include "router/daemon/state/nickname_table.h"
#include "router/daemon/state/settings_tables.h"
#include "router/daemon/state/sqlite.h"
#include "router/daemon/state/state_file.h"
#include "router/daemon/state/trust_tables.h"

namespace weft::daemon {
namespace {

namespace fs = std::filesystem;

// Raised when the tables change in a way an older weaver cannot read.
constexpr std::int64_t kSchemaVersion = 1;
constexpr const char* kSchema =
    "CREATE TABLE IF NOT EXISTS meta(key TEXT PRIMARY KEY, value BLOB) WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS owned(ident TEXT PRIMARY KEY, is_container INTEGER,"
    "  addresses TEXT) WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS targets(position INTEGER PRIMARY KEY, target TEXT);"
    "CREATE TABLE IF NOT EXISTS exposed(address TEXT PRIMARY KEY, skip_nat INTEGER) WITHOUT ROWID;";

std::string cure(const std::string& path, const Error& error, const std::string& otherwise) {
  const std::string why = config::why_refused(path, error.sys_errno);
  return why.empty() ? otherwise : why;
}

std::string addresses_text(const std::vector<Cidr>& addresses) {
  std::vector<std::string> parts;
  parts.reserve(addresses.size());
  for (Cidr address : addresses)
    parts.push_back(address.text());
  return join(parts, " ");
}

Result<std::vector<Cidr>> parse_addresses(std::string_view text) {
  std::vector<Cidr> addresses;
  for (std::string_view part : split(text, ' ')) {
    auto cidr = Cidr::parse(part);
    if (!cidr) return Error{Errc::bad_value, 0, "the state file contains an invalid address"};
    addresses.push_back(*cidr);
  }
  return addresses;
}

}  // namespace

class Store::Core {
 public:
  Core(std::string path, FileLock lock, Database db)
      : path_(std::move(path)), lock_(std::move(lock)), db_(std::move(db)) {}

  sqlite3* handle() const { return db_.handle(); }

  Result<> prepare() {
    if (auto made = db_.run(kSchema); !made) return made;
    Bytes version;
    Writer(version).u64(kSchemaVersion);
    Statement insert(handle(), "INSERT OR IGNORE INTO meta VALUES('schema', ?1)");
    insert.bind(1, ByteView(version)).step();
    auto stored = meta("schema");
    if (!stored) return stored.error();
    // Big-endian of the same length, so a newer version compares as a larger string.
    if (*stored && **stored > version) {
      return Error{.code = Errc::unsupported, .what = "a newer weaver has written the state file"};
    }
    return {};
  }

  Result<std::optional<Bytes>> meta(std::string_view key) const {
    Statement select(handle(), "SELECT value FROM meta WHERE key = ?1");
    select.bind(1, key);
    if (select.step()) return std::optional(select.blob(0));
    if (select.failed()) return select.error();
    return std::optional<Bytes>();
  }

  Result<std::optional<PeerName>> name() const {
    auto stored = meta("peername");
    if (!stored) return stored.error();
    if (!*stored || (*stored)->size() != 6) return std::optional<PeerName>();
    return std::optional(PeerName::from_bytes(**stored));
  }

  Result<StoredState> read() const {
    StoredState state;
    auto stored_name = name();
    if (!stored_name) return stored_name.error();
    state.name = *stored_name;
    auto ring = meta("ring");
    if (!ring) return ring.error();
    auto given = meta("given");
    if (!given) return given.error();
    if (*given) state.given = std::string(as_text(**given));
    if (auto done = read_route_memory(handle(), state.routes); !done) return done.error();
    auto changes = meta("own-changes");
    if (!changes) return changes.error();
    state.own_changes = changes->value_or(Bytes());
    auto proxy = meta("http-proxy");
    if (!proxy) return proxy.error();
    if (*proxy) state.http_proxy = as_text(**proxy);
    auto seen = meta("weave-seen");
    if (!seen) return seen.error();
    if (*seen && (*seen)->size() == 8) {
      state.weave_seen = static_cast<std::int64_t>(load_u64(**seen));
    }
    state.allocator.ring = std::move(*ring);
    for (const auto part : {&Core::read_owned, &Core::read_targets, &Core::read_exposed}) {
      if (auto done = (this->*part)(state); !done) return done.error();
    }
    auto trust = read_trust(handle());
    if (!trust) return trust.error();
    state.trust = std::move(*trust);
    auto revoked = meta("revoked");
    if (!revoked) return revoked.error();
    state.trust.revoked = *revoked && as_text(**revoked) == "yes";
    auto gateway = meta("gateway");
    if (!gateway) return gateway.error();
    // Only earlier releases stored a name without this key.
    state.gateway = *gateway ? as_text(**gateway) == "yes" : state.name.has_value();
    auto nicknames = read_nicknames(handle());
    if (!nicknames) return nicknames.error();
    state.nicknames = std::move(*nicknames);
    auto book = read_address_book(handle());
    if (!book) return book.error();
    state.address_book = std::move(book->addresses);
    state.other_addresses = std::move(book->other);
    auto documents = read_config_documents(handle());
    if (!documents) return documents.error();
    state.documents = std::move(*documents);
    if (auto done = read_adopted(handle(), state); !done) return done.error();
    if (auto done = read_machine(handle(), state); !done) return done.error();
    if (auto done = read_names(handle(), state); !done) return done.error();
    if (auto done = read_hosts(handle(), state); !done) return done.error();
    return state;
  }

  bool put_meta(std::string_view key, ByteView value) {
    Statement insert(handle(), "INSERT OR REPLACE INTO meta VALUES(?1, ?2)");
    insert.bind(1, key).bind(2, value).step();
    return !insert.failed();
  }

  // Runs `body` in one transaction; rolls back and reports if any statement failed.
  template <class Body>
  Result<> transaction(Body body) {
    if (auto begun = db_.run("BEGIN IMMEDIATE"); !begun) return begun;
    if (!body()) {
      const Error why = db_.write_error();
      (void)db_.run("ROLLBACK");
      return why;
    }
    auto committed = db_.run("COMMIT");
    if (!committed) (void)db_.run("ROLLBACK");
    return committed;
  }

  bool apply(const ipam::effect::StoreRing& ring) { return put_meta("ring", ring.ring); }
  bool apply(const ipam::effect::StoreOwned& owned) {
    if (owned.addresses.empty()) {
      Statement erase(handle(), "DELETE FROM owned WHERE ident = ?1");
      erase.bind(1, owned.owner).step();
      return !erase.failed();
    }
    // is_container: older weavers read it, but nothing depends on it.
    Statement insert(handle(), "INSERT OR REPLACE INTO owned VALUES(?1, 0, ?2)");
    insert.bind(1, owned.owner).bind(2, addresses_text(owned.addresses)).step();
    return !insert.failed();
  }
  bool apply(const peer::StoreTargets& targets) {
    Statement erase(handle(), "DELETE FROM targets");
    erase.step();
    if (erase.failed()) return false;
    std::int64_t position = 0;
    for (const std::string& target : targets.targets) {
      Statement insert(handle(), "INSERT INTO targets VALUES(?1, ?2)");
      insert.bind(1, position++).bind(2, target).step();
      if (insert.failed()) return false;
    }
    return true;
  }
  bool apply(const trust::StoreDocument& stored) { return put_document(handle(), stored); }
  bool apply(const trust::StoreMet& stored) { return put_met(handle(), stored); }
  bool apply(const trust::StoreGuest& stored) { return put_guest(handle(), stored); }
  bool apply(const trust::StoreSigner& stored) { return put_signer(handle(), stored); }
  bool apply(const peer::StoreNicknames& stored) { return put_nicknames(handle(), stored); }
  bool apply(const peer::StoreAddressBook& stored) { return put_address_book(handle(), stored); }
  bool apply(const peer::StoreName& stored) { return put_name(handle(), stored); }
  bool apply(const peer::StoreConfig& stored) { return put_config_document(handle(), stored); }

  // Reads the whole file once at the start, so that damage shows before anything relies on it.
  Result<> check_content() {
    auto content = read();
    if (content) return {};
    if (content.error().code != Errc::bad_value) return content.error();
    return start_over("damaged");
  }

  // Puts the present file aside and starts an empty one.
  Result<> start_over(const std::string& why) {
    db_ = Database();
    std::string aside = put_aside(path_, why);
    notices.push_back({.level = LogLevel::warning,
                       .component = "store",
                       .text = "state put aside: " + aside + "; starting with an empty " + path_});
    auto fresh = open_private(path_);
    if (!fresh) return fresh.error();
    db_ = std::move(*fresh);
    return prepare();
  }

  std::string path_;
  std::vector<LogLine> notices;

 private:
  Result<> read_owned(StoredState& state) const {
    Statement owned(handle(), "SELECT ident, addresses FROM owned");
    while (owned.step()) {
      auto addresses = parse_addresses(owned.text(1));
      if (!addresses) return addresses.error();
      state.allocator.owned[owned.text(0)] = std::move(*addresses);
    }
    return read_to_end(owned);
  }
  Result<> read_targets(StoredState& state) const {
    Statement targets(handle(), "SELECT target FROM targets ORDER BY position");
    while (targets.step())
      state.targets.push_back(targets.text(0));
    return read_to_end(targets);
  }
  Result<> read_exposed(StoredState& state) const {
    Statement exposed(handle(), "SELECT address, skip_nat FROM exposed");
    while (exposed.step()) {
      auto cidr = Cidr::parse(exposed.text(0));
      if (!cidr) return Error{Errc::bad_value, 0, "the state file contains an invalid address"};
      state.exposed.push_back({.address = *cidr, .skip_nat = exposed.number(1) != 0});
    }
    return read_to_end(exposed);
  }
  static Result<> read_to_end(const Statement& statement) {
    if (statement.failed()) return statement.error();
    return {};
  }

  FileLock lock_;
  Database db_;
};

Store::Store(std::unique_ptr<Core> core) : core_(std::move(core)) {}
Store::~Store() = default;

Result<std::unique_ptr<Store>, Failure> Store::open(const std::string& path) {
  std::error_code not_made;
  // The root helper creates the directory with the first file.
  if (!os::has_root_helper()) fs::create_directories(fs::path(path).parent_path(), not_made);
  std::string lock_path = path + ".lock";
  auto lock = FileLock::take(lock_path);
  if (!lock) {
    Error why = lock.error();
    if (why.code == Errc::conflict) {
      return Failure::of(why, path, "its pid is " + holder_of(lock_path) + "; stop it first");
    }
    if (why.sys_errno == ENOENT && not_made) why.sys_errno = not_made.value();
    return Failure::of(why, path,
                       cure(lock_path, why, "choose a writable directory with --db-prefix"));
  }
  auto database = open_private(path);
  std::vector<LogLine> notices;
  if (!database && database.error().code == Errc::bad_value) {
    std::string aside = put_aside(path, "damaged");
    notices.push_back({.level = LogLevel::error,
                       .component = "store",
                       .text = path + " is damaged and was put aside as " + aside +
                               "; the ring will be taken from the peers again"});
    database = open_private(path);
  }
  if (!database) {
    return Failure::of(
        database.error(), path,
        cure(path, database.error(), "check the disk and the permissions of the directory"));
  }
  if (std::string who = readable_by(path); !who.empty()) {
    notices.push_back({.level = LogLevel::warning,
                       .component = "store",
                       .text = path + " holds this host's key, and " + who +
                               " can read it: chown root " + path + "*; chmod 600 " + path + "*"});
  }
  auto core = std::make_unique<Core>(path, std::move(*lock), std::move(*database));
  core->notices = std::move(notices);
  if (auto prepared = core->prepare(); !prepared) {
    const bool newer = prepared.error().code == Errc::unsupported;
    return Failure::of(prepared.error(), path,
                       newer ? "run that version again, or choose another file with --db-prefix"
                             : cure(path, prepared.error(), "check the disk"));
  }
  if (auto checked = core->check_content(); !checked) {
    return Failure::of(checked.error(), path, "check the disk; the file was left as it is");
  }
  return std::unique_ptr<Store>(new Store(std::move(core)));
}

std::optional<PeerName> Store::peek_name(const std::string& path) {
  const Bytes name = peek_blob(path, "SELECT value FROM meta WHERE key = 'peername'");
  if (name.size() != 6) return std::nullopt;
  return PeerName::from_bytes(name);
}

Bytes Store::peek_ring(const std::string& path) {
  return peek_blob(path, "SELECT value FROM meta WHERE key = 'ring'");
}

const std::string& Store::path() const {
  return core_->path_;
}
const std::vector<LogLine>& Store::notices() const {
  return core_->notices;
}

Result<StoredState> Store::load() const {
  return core_->read();
}

Result<> Store::adopt_name(PeerName name) {
  auto stored = core_->name();
  if (!stored) return stored.error();
  if (*stored == name) return {};
  if (*stored) {
    std::string owner = (*stored)->text();
    for (char& c : owner)
      c = c == ':' ? '-' : c;
    if (auto fresh = core_->start_over("of-" + owner); !fresh) return fresh;
  }
  Bytes bytes;
  Writer(bytes).u48(name.value());
  return core_->transaction([&] {
    return core_->put_meta("peername", bytes) && core_->put_meta("gateway", as_bytes("no"));
  });
}

Result<> Store::renew_identity(PeerName name) {
  Bytes bytes;
  Writer(bytes).u48(name.value());
  sqlite3* db = core_->handle();
  return core_->transaction([&] {
    return run_all(db, {"DELETE FROM meta WHERE key IN ('ring', 'revoked', 'machine', 'yielded')",
                        "DROP TABLE IF EXISTS identity", "DROP TABLE IF EXISTS known_hosts"}) &&
           erase_membership(db) && erase_config_document(db, trust::ConfigKind::roster) &&
           core_->apply(peer::StoreAddressBook{}) && core_->put_meta("peername", bytes);
  });
}

Result<> Store::commit(const std::vector<peer::StoreOp>& ops) {
  if (ops.empty()) return {};
  const auto done = core_->transaction([&] {
    return std::all_of(ops.begin(), ops.end(), [&](const peer::StoreOp& op) {
      return std::visit([&](const auto& o) { return core_->apply(o); }, op);
    });
  });
  if (done) erase_retired_passwords(core_->handle(), ops);
  return done;
}

Result<std::optional<crypto::HostKeyPair>> Store::host_key() const {
  const auto exists = has_table(core_->handle(), "identity");
  if (!exists) return exists.error();
  if (!*exists) return std::optional<crypto::HostKeyPair>();
  Statement select(core_->handle(), "SELECT seed FROM identity");
  if (!select.step()) {
    if (select.failed()) return select.error();
    return std::optional<crypto::HostKeyPair>();
  }
  Bytes seed = select.blob(0);
  if (seed.size() != crypto::Secret<32>::kSize) {
    return Error{.code = Errc::bad_value, .what = "the state file contains an invalid host key"};
  }
  auto key = crypto::HostKeyPair::from_seed(
      crypto::Secret<32>(std::span<const Byte, 32>(seed.data(), 32)));
  crypto::wipe(seed);
  return std::optional(std::move(key));
}

Result<> Store::set_host_key(const crypto::HostKeyPair& key) {
  return core_->transaction([&] {
    Statement make(core_->handle(), "CREATE TABLE IF NOT EXISTS identity(seed BLOB)");
    make.step();
    Statement erase(core_->handle(), "DELETE FROM identity");
    erase.step();
    Statement insert(core_->handle(), "INSERT INTO identity VALUES(?1)");
    insert.bind(1, ByteView(key.seed().reveal())).step();
    return !make.failed() && !erase.failed() && !insert.failed();
  });
}

Result<> Store::set_given(std::string_view peers) {
  return core_->transaction([&] { return core_->put_meta("given", as_bytes(peers)); });
}

Result<> Store::set_http_proxy(std::string_view url) {
  return core_->transaction([&] { return core_->put_meta("http-proxy", as_bytes(url)); });
}

Result<> Store::set_revoked(bool revoked) {
  const std::string_view value = revoked ? "yes" : "no";
  return core_->transaction([&] { return core_->put_meta("revoked", as_bytes(value)); });
}

Result<> Store::set_machine(const StoredMachine& machine) {
  const std::string_view yielded = machine.yielded ? "yes" : "no";
  return core_->transaction([&] {
    return core_->put_meta("machine", as_bytes(machine.uuid)) &&
           core_->put_meta("yielded", as_bytes(yielded));
  });
}

Result<> Store::set_weave_seen(std::int64_t wrote) {
  Bytes bytes;
  Writer(bytes).u64(static_cast<std::uint64_t>(wrote));
  return core_->transaction([&] { return core_->put_meta("weave-seen", bytes); });
}

// If it cannot be read, the addresses are looked for anew.
std::set<Ipv4Addr> Store::living_claims() const {
  std::set<Ipv4Addr> out;
  const auto stored = core_->meta("living-claims");
  if (!stored || !*stored) return out;
  for (std::string_view part : split(as_text(**stored), ' '))
    if (const auto addr = Ipv4Addr::parse(part)) out.insert(*addr);
  return out;
}

Result<> Store::set_living_claims(const std::set<Ipv4Addr>& addresses) {
  std::vector<std::string> texts;
  texts.reserve(addresses.size());
  for (const Ipv4Addr addr : addresses)
    texts.push_back(addr.text());
  const std::string text = join(texts, " ");
  return core_->transaction([&] { return core_->put_meta("living-claims", as_bytes(text)); });
}

Result<> Store::set_name_server(const NameServerSwitch& wanted) {
  return core_->transaction([&] { return put_name_server(core_->handle(), wanted); });
}

Result<> Store::set_docker(const DockerSetup& setup) {
  return core_->transaction([&] { return put_docker(core_->handle(), setup); });
}

Result<> Store::set_attached(const std::set<std::string>& idents) {
  return core_->transaction([&] { return put_attached(core_->handle(), idents); });
}

Result<> Store::set_hosts(const std::vector<health::StoredHost>& hosts) {
  return core_->transaction([&] { return put_hosts(core_->handle(), hosts); });
}

Result<> Store::set_route_memory(const RouteMemory& memory) {
  return core_->transaction([&] { return put_route_memory(core_->handle(), memory); });
}

Result<> Store::set_own_changes(ByteView changes) {
  return core_->transaction([&] { return core_->put_meta("own-changes", changes); });
}

Result<> Store::set_signed_with(const crypto::HostKey& admin) {
  return core_->transaction([&] { return core_->put_meta("signed-with", admin.bytes); });
}

Result<> Store::set_exposed(const std::vector<Exposed>& exposed) {
  return core_->transaction([&] { return put_exposed(core_->handle(), exposed); });
}

Result<> Store::set_gateway() {
  return core_->transaction([&] { return core_->put_meta("gateway", as_bytes("yes")); });
}

Result<> Store::set_adopted(const AdoptedOptions& options) {
  return core_->transaction([&] { return put_adopted(core_->handle(), options); });
}

}  // namespace weft::daemon
