// SPDX-License-Identifier: Apache-2.0
// A host that joined by invitation never falls back to no encryption by itself.
#include "router/daemon/state/joined_note.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>
#include <sqlite3.h>

#include "base/bytes.h"

namespace joined_note_test {

using namespace weft;
using namespace weft::daemon;

namespace {

// A host's directory, in which each start opens the state again.
struct Host {
  Host() {
    char name[] = "/tmp/wf-joined-XXXXXX";
    REQUIRE(::mkdtemp(name) != nullptr);
    prefix = std::string(name) + "/";
  }
  ~Host() { std::filesystem::remove_all(prefix); }

  std::unique_ptr<Store> opened() const {
    auto store = Store::open(prefix + "weft.db");
    REQUIRE(store.has_value());
    return std::move(*store);
  }
  // Starts without a password. Returns whether the host encrypts.
  bool start() {
    const auto store = opened();
    const auto warning = keep_joined_note(prefix, prefix + "marker", *store, rng);
    REQUIRE(warning.has_value());
    warned = warning->has_value();
    return trust::has_joined(store->load()->trust);
  }
  void store(const trust::StoreDocument& document) const {
    REQUIRE(opened()->commit({document}).has_value());
  }
  void join() { store(trust::joining(crypto::Password("an invitation"))); }
  bool noted() const { return std::filesystem::exists(prefix + "weft.joined"); }

  std::string prefix;
  SeededRng rng{1};
  bool warned = false;
};

}  // namespace

TEST_CASE("joined note: a host that never joined has none") {
  Host host;
  CHECK_FALSE(host.start());
  CHECK_FALSE(host.noted());
}

TEST_CASE("joined note: without its state the host stays encrypted, however often it starts") {
  Host host;
  host.join();
  REQUIRE(host.start());
  CHECK(host.noted());
  std::filesystem::remove(host.prefix + "weft.db");
  // A first start that ended after it had stored the name.
  REQUIRE(host.opened()->adopt_name(*PeerName::make(2)).has_value());
  CHECK(host.start());
  CHECK(host.warned);
  CHECK(host.start());
  CHECK_FALSE(host.warned);
  CHECK(host.noted());
}

TEST_CASE("joined note: the marker keeps a host encrypted without it, also after a failed join") {
  Host host;
  std::ofstream(host.prefix + "marker") << "";
  CHECK(host.start());
  CHECK(host.warned);
  host.join();
  REQUIRE(host.start());
  host.store({});
  CHECK(host.start());
}

TEST_CASE("joined note: a damaged membership document counts as lost") {
  Host host;
  host.join();
  REQUIRE(host.start());
  const char* damage = "";
  SUBCASE("its text") {
    damage = "UPDATE charter SET charter = x'ffff'";
  }
  SUBCASE("its row") {
    damage = "UPDATE charter SET given = x'00'";
  }
  sqlite3* db = nullptr;
  REQUIRE(sqlite3_open((host.prefix + "weft.db").c_str(), &db) == SQLITE_OK);
  CHECK(sqlite3_exec(db, damage, nullptr, nullptr, nullptr) == SQLITE_OK);
  sqlite3_close(db);
  CHECK(host.start());
  CHECK(host.warned);
}

TEST_CASE("joined note: goes when the host has taken its joining back, or had a password since") {
  Host host;
  host.join();
  REQUIRE(host.start());
  SUBCASE("taken back") {
    host.store({});
  }
  SUBCASE("a password") {
    host.store({.document = to_bytes(as_bytes("of that mesh")), .given = {Byte{1}}});
  }
  CHECK_FALSE(host.start());
  CHECK_FALSE(host.noted());
}

}  // namespace joined_note_test
