// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/store.h"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>
#include <sqlite3.h>
#include <unistd.h>

#include "router/daemon/state/identity.h"
#include "router/daemon/state/state_writer.h"
#include "tests/unit/router/daemon/recording_vfs.h"
#include "tests/unit/router/daemon/settle.h"

namespace store_test {

using namespace weft;
using namespace weft::daemon;

namespace {

struct TempDir {
  TempDir() {
    char name[] = "/tmp/wf-store-XXXXXX";
    REQUIRE(::mkdtemp(name) != nullptr);
    path = name;
  }
  ~TempDir() { std::filesystem::remove_all(path); }
  std::string path;
};

std::unique_ptr<Store> opened(const std::string& path) {
  auto store = Store::open(path);
  if (!store) FAIL(store.error().text);
  return std::move(*store);
}

const PeerName kName = *PeerName::make(2);

}  // namespace

TEST_CASE("store: restart: what was committed is there again") {
  TempDir dir;
  std::string path = dir.path + "/sub/weft.db";
  {
    auto store = opened(path);
    CHECK_FALSE(store->load()->name);
    REQUIRE(store->adopt_name(kName).has_value());
    REQUIRE(store
                ->commit({ipam::effect::StoreRing{to_bytes(as_bytes("ring"))},
                          ipam::effect::StoreOwned{"c1", {*Cidr::parse("10.32.0.1/12")}},
                          ipam::effect::StoreOwned{"c2", {*Cidr::parse("10.32.0.2/12")}},
                          peer::StoreTargets{{"10.0.0.1", "h:6783"}}})
                .has_value());
    REQUIRE(store->commit({ipam::effect::StoreOwned{"c2", {}}}).has_value());
    REQUIRE(store->set_exposed({{*Cidr::parse("10.32.0.9/12"), true}}).has_value());
  }
  auto state = opened(path)->load().value();
  CHECK(state.name == kName);
  CHECK(as_text(*state.allocator.ring) == "ring");
  REQUIRE(state.allocator.owned.size() == 1);
  CHECK(state.allocator.owned.at("c1").size() == 1);
  CHECK(state.targets == std::vector<std::string>{"10.0.0.1", "h:6783"});
  CHECK(state.exposed == std::vector<Exposed>{{*Cidr::parse("10.32.0.9/12"), true}});
}

TEST_CASE("store: a new identity keeps the containers' addresses, and nothing that it had proved") {
  TempDir dir;
  const std::string path = dir.path + "/weft.db";
  const PeerName next = *PeerName::make(4);
  {
    auto store = opened(path);
    REQUIRE(store->adopt_name(kName).has_value());
    REQUIRE(store->set_host_key(crypto::HostKeyPair::from_seed({})).has_value());
    REQUIRE(store->set_revoked(true).has_value());
    REQUIRE(store
                ->commit({ipam::effect::StoreRing{to_bytes(as_bytes("ring"))},
                          ipam::effect::StoreOwned{"c1", {*Cidr::parse("10.32.0.1/12")}},
                          trust::joining(crypto::Password(std::string_view("secret")))})
                .has_value());
    REQUIRE(store->renew_identity(next).has_value());
  }
  auto store = opened(path);
  const auto state = store->load().value();
  CHECK((state.name == next && state.allocator.owned.contains("c1")));
  CHECK((!state.allocator.ring && !state.trust.document && !state.trust.revoked));
  CHECK_FALSE(store->host_key().value().has_value());
}

TEST_CASE("store: nicknames: the last ones are there again, and a file without them is no fault") {
  TempDir dir;
  const std::string path = dir.path + "/weft.db";
  const PeerName other = *PeerName::make(4);
  {
    auto store = opened(path);
    CHECK(store->load()->nicknames.empty());
    REQUIRE(
        store->commit({peer::StoreNicknames{{{kName, "h2"}, {other, "it's \"h4\""}}}}).has_value());
    REQUIRE(store->commit({peer::StoreNicknames{{{other, "it's \"h4\""}}}}).has_value());
  }
  CHECK(opened(path)->load()->nicknames == ipam::Nicknames{{other, "it's \"h4\""}});
}

TEST_CASE("store: known hosts and the admin key that was used here are read again") {
  TempDir dir;
  const std::string path = dir.path + "/weft.db";
  const std::vector<health::StoredHost> hosts{
      {.name = PeerName::from_u48(2), .departed = 9, .announced = true},
      {PeerName::from_u48(4),
       "it's \"h4\"",
       "192.0.2.4",
       "1.0",
       8,
       0,
       true,
       true,
       false,
       {Ipv4Addr{0x0a280000}, Ipv4Addr{0x0a200001}}}};
  crypto::HostKey admin;
  admin.bytes.back() = Byte{7};
  {
    auto store = opened(path);
    CHECK(store->load()->hosts.empty());
    CHECK_FALSE(store->load()->trust.signed_with.has_value());
    REQUIRE(store->set_hosts({{.name = PeerName::from_u48(6)}}).has_value());
    REQUIRE(store->set_hosts(hosts).has_value());
    REQUIRE(store->set_signed_with(admin).has_value());
  }
  CHECK(opened(path)->load()->hosts == hosts);
  CHECK(opened(path)->load()->trust.signed_with == admin);
}

TEST_CASE("store: given peers: are remembered, and were none before the first time") {
  TempDir dir;
  std::string path = dir.path + "/weft.db";
  CHECK_FALSE(opened(path)->load()->given);
  REQUIRE(opened(path)->set_given("10.0.0.1 h:6783").has_value());
  CHECK(opened(path)->load()->given == "10.0.0.1 h:6783");
}

TEST_CASE("store: versions: the file of a newer weaver is left alone") {
  TempDir dir;
  std::string path = dir.path + "/weft.db";
  opened(path)->load().value();
  sqlite3* db = nullptr;
  REQUIRE(sqlite3_open(path.c_str(), &db) == SQLITE_OK);
  REQUIRE(sqlite3_exec(db, "UPDATE meta SET value = x'0000000000000002' WHERE key = 'schema'",
                       nullptr, nullptr, nullptr) == SQLITE_OK);
  sqlite3_close(db);
  auto store = Store::open(path);
  REQUIRE(store.has_error());
  const std::string text = store.error().text;
  CHECK(text.find("a newer weaver has written") != std::string::npos);
  CHECK_FALSE(std::filesystem::exists(path + ".damaged"));
}

TEST_CASE("store: host key: is kept, in a file that is its owner's alone") {
  TempDir dir;
  const std::string path = dir.path + "/weft.db";
  SeededRng rng(1);
  const auto key = crypto::HostKeyPair::generate(rng);
  {
    auto store = opened(path);
    CHECK_FALSE(store->host_key().value().has_value());
    REQUIRE(store->set_host_key(key).has_value());
    REQUIRE(store->set_host_key(key).has_value());
  }
  std::filesystem::permissions(path, std::filesystem::perms(0644));
  auto store = opened(path);
  CHECK(store->host_key().value()->public_key() == key.public_key());
  CHECK(std::filesystem::status(path).permissions() == std::filesystem::perms(0600));
}

TEST_CASE("store: lock: a second weaver on the same file is refused and told the pid") {
  TempDir dir;
  std::string path = dir.path + "/weft.db";
  auto first = opened(path);
  auto second = Store::open(path);
  REQUIRE(second.has_error());
  CHECK(second.error().text.find(std::to_string(::getpid())) != std::string::npos);
}

TEST_CASE("store: damage: a file that is no database is put aside, not lost") {
  TempDir dir;
  std::string path = dir.path + "/weft.db";
  std::ofstream(path) << std::string(8192, 'x');
  auto store = opened(path);
  CHECK(store->notices().size() == 1);
  CHECK(std::filesystem::exists(path + ".damaged"));
  CHECK_FALSE(store->load()->name);
}

TEST_CASE("store: damage: an address that is none has the file put aside, not half of it read") {
  TempDir dir;
  std::string path = dir.path + "/weft.db";
  {
    auto store = opened(path);
    REQUIRE(store
                ->commit({ipam::effect::StoreOwned{"c1", {*Cidr::parse("10.32.0.1/12")}},
                          ipam::effect::StoreOwned{"c2", {*Cidr::parse("10.32.0.2/12")}}})
                .has_value());
  }
  std::ifstream in(path, std::ios::binary);
  std::string bytes{std::istreambuf_iterator<char>(in), {}};
  const std::size_t at = bytes.find("10.32.0.2/12");
  REQUIRE(at != std::string::npos);
  bytes[at + 2] = 'x';
  std::ofstream(path, std::ios::binary) << bytes;
  auto store = opened(path);
  CHECK(store->notices().size() == 1);
  CHECK(std::filesystem::exists(path + ".damaged"));
  CHECK(store->load()->allocator.owned.empty());
}

TEST_CASE("store: a disk that stops answering at any read is an error, and the file stays") {
  TempDir dir;
  test::RecordingVfs disk;
  std::string path = dir.path + "/weft.db";
  constexpr std::size_t kHolders = 300;  // some ten pages
  {
    auto store = opened(path);
    REQUIRE(store->adopt_name(kName).has_value());
    std::vector<peer::StoreOp> ops;
    for (std::uint32_t i = 0; i < kHolders; ++i) {
      const Cidr address = *Cidr::make({0x0a200001 + i}, 12);
      ops.emplace_back(ipam::effect::StoreOwned{"c" + std::to_string(i), {address}});
    }
    REQUIRE(store->commit(ops).has_value());
  }
  std::size_t refused = 0;
  for (bool read = false; !read; ++refused) {
    REQUIRE(refused < 1000);
    disk.fail_reads_after(refused);
    auto store = Store::open(path);
    if (!store) {
      CHECK(store.error().cause.code == Errc::system);
      continue;
    }
    const auto state = (*store)->load();
    read = state.has_value();
    if (read) CHECK(state->allocator.owned.size() == kHolders);
    if (read) CHECK(state->name == kName);
  }
  CHECK(refused > 5);
  CHECK_FALSE(std::filesystem::exists(path + ".damaged"));
}

TEST_CASE("store: full disk: what is stored can be read, and a change says why it is refused") {
  TempDir dir;
  test::RecordingVfs disk;
  std::string path = dir.path + "/weft.db";
  {
    auto store = opened(path);
    REQUIRE(store->adopt_name(kName).has_value());
    REQUIRE(store->commit({peer::StoreTargets{{"10.0.0.1"}}}).has_value());
  }
  disk.fill(true);
  auto store = opened(path);
  REQUIRE(store->adopt_name(kName).has_value());
  CHECK(store->load()->targets == std::vector<std::string>{"10.0.0.1"});
  const auto refused = store->commit({peer::StoreTargets{{"10.0.0.2"}}});
  REQUIRE(refused.has_error());
  CHECK(to_string(refused.error()).find("cannot be written") != std::string::npos);
  CHECK(refused.error().sys_errno == ENOSPC);
  disk.fill(false);
  CHECK(store->commit({peer::StoreTargets{{"10.0.0.2"}}}).has_value());
}

TEST_CASE("state writer: the end: what was not written yet is, the address book included") {
  TempDir dir;
  auto store = opened(dir.path + "/weft.db");
  const gossip::PeerAddresses book{{kName, {*IpAddr::parse("fd99::1"), 443}},
                                   {PeerName::from_u48(4), {*IpAddr::parse("10.0.0.4"), 6783}}};
  io::EventLoop loop;
  const gossip::OtherAddresses other{
      .outside = {{PeerName::from_u48(4), {*IpAddr::parse("192.0.2.4"), 7000}}},
      .targets = {{{"hub.example:443", *IpAddr::parse("2001:db8::1")}, kName}}};
  StateWriter(loop, *store).write({peer::StoreAddressBook{book, other}});
  CHECK(store->load()->address_book == book);
  CHECK(store->load()->other_addresses == other);
}

TEST_CASE("state writer: what a full disk refuses is held, the newest of each, and written later") {
  TempDir dir;
  test::RecordingVfs disk;
  std::string path = dir.path + "/weft.db";
  auto store = opened(path);
  io::EventLoop loop;
  StateWriter state(loop, *store);
  const auto write = [&](const std::vector<peer::StoreOp>& changes) {
    state.write(changes);
    return test::settle(loop, state);
  };
  const auto set = [&](StateWriter::Setting setting, StateWriter::Write how) {
    state.set(setting, std::move(how));
    return test::settle(loop, state);
  };
  const auto owned = [](const char* ident, const char* address) {
    return ipam::effect::StoreOwned{ident, {true, {*Cidr::parse(address)}}};
  };
  REQUIRE(write({owned("c1", "10.32.0.1/12")}));
  disk.fill(true);
  CHECK_FALSE(write({owned("c2", "10.32.0.2/12"), peer::StoreTargets{{"a"}}}));
  CHECK(state.problem() == path + ": " +
                               to_string(Error{.code = Errc::system,
                                               .sys_errno = ENOSPC,
                                               .what = "the state file cannot be written"}));
  CHECK_FALSE(write({peer::StoreTargets{{"b"}}, ipam::effect::StoreOwned{"c1", {}}}));
  CHECK_FALSE(set(StateWriter::Setting::exposed, [](Store& to) {
    return to.set_exposed({{*Cidr::parse("10.32.0.9/12"), true}});
  }));
  CHECK_FALSE(set(StateWriter::Setting::given, [](Store& to) { return to.set_given("a"); }));
  CHECK(store->load()->allocator.owned.size() == 1);
  disk.fill(false);
  CHECK(write({peer::StoreNicknames{}}));
  CHECK(state.problem().empty());
  const auto stored = store->load().value();
  CHECK_FALSE(stored.allocator.owned.contains("c1"));
  CHECK(stored.allocator.owned.contains("c2"));
  CHECK(stored.targets == std::vector<std::string>{"b"});
  CHECK(stored.exposed.size() == 1);
  CHECK(stored.given == "a");
}

TEST_CASE("store: name: another peer's state is put aside when the name changes") {
  TempDir dir;
  std::string path = dir.path + "/weft.db";
  auto store = opened(path);
  REQUIRE(store->adopt_name(kName).has_value());
  REQUIRE(store->commit({ipam::effect::StoreRing{to_bytes(as_bytes("ring"))}}).has_value());
  REQUIRE(store->adopt_name(*PeerName::make(4)).has_value());
  CHECK_FALSE(store->load()->allocator.ring);
  CHECK(std::filesystem::exists(path + ".of-00-00-00-00-00-02"));
}

TEST_CASE("identity: order: given, then stored, then Weave's, then its bridge's, then random") {
  SeededRng rng(1);
  NameCandidates all{.given = PeerName::make(2),
                     .stored = PeerName::make(4),
                     .weave = PeerName::make(8),
                     .weave_bridge = MacAddr{6}};
  CHECK(choose_identity(all, rng)->name.value() == 2);
  all.given.reset();
  CHECK(choose_identity(all, rng)->name.value() == 4);
  all.stored.reset();
  CHECK(choose_identity(all, rng)->name.value() == 8);
  all.weave.reset();
  CHECK(choose_identity(all, rng)->name.value() == 6);
  all.weave_bridge.reset();
  for (int i = 0; i < 50; ++i)
    CHECK_FALSE(choose_identity(all, rng)->name.group_bit());
  all.weave_bridge = MacAddr{std::uint64_t{1} << 40};
  CHECK(choose_identity(all, rng).has_error());
}

TEST_CASE("store: trust: charter and hosts met are there again, and damaged ones left out") {
  TempDir dir;
  const std::string path = dir.path + "/weft.db";
  const trust::StoreDocument document{
      .document = to_bytes(as_bytes("bytes")),
      .given = {Byte{1}},
      .revocations = {{.key = {{Byte{2}}}}},
      .earlier = {{Byte{9}}, {Byte{5}}},
      .traces = {{.trace = {Byte{6}}, .secret = {{Byte{9}}}}, {.trace = {Byte{7}}, .secret = {}}}};
  const trust::Met met{.key = {{Byte{3}}}, .secret = {Byte{4}}};
  {
    auto store = opened(path);
    CHECK_FALSE(store->load()->trust.document);  // as from an older weaver, without the tables
    REQUIRE(store->commit({document, trust::StoreMet{kName, met}}).has_value());
    REQUIRE(store->commit({document}).has_value());
  }
  const auto state = opened(path)->load().value();
  REQUIRE(state.trust.document);
  CHECK(state.trust.document->document == document.document);
  CHECK(state.trust.document->given == document.given);
  CHECK(state.trust.document->revocations == document.revocations);
  CHECK(state.trust.document->earlier == document.earlier);
  CHECK(state.trust.document->traces == document.traces);
  CHECK(state.trust.met == trust::Notes{{kName, met}});
  sqlite3* db = nullptr;
  REQUIRE(sqlite3_open(path.c_str(), &db) == SQLITE_OK);
  CHECK(sqlite3_exec(db, "UPDATE met SET key = x'00'; UPDATE charter SET strikes = x'ff'", nullptr,
                     nullptr, nullptr) == SQLITE_OK);
  sqlite3_close(db);
  const auto damaged = opened(path)->load().value();
  CHECK_FALSE(damaged.trust.document);
  CHECK(damaged.trust.met.empty());
}

TEST_CASE("store: names: those that live are there again, with the switch and who is attached") {
  TempDir dir;
  const std::string path = dir.path + "/weft.db";
  const dns::Entry web{.container = "c1",
                       .origin = kName,
                       .address = *Ipv4Addr::parse("10.32.0.1"),
                       .name = "web.weave.local.",
                       .version = 2};
  dns::Entry db = web;
  db.name = "db.weave.local.";
  {
    auto store = opened(path);
    CHECK(store->load()->names.empty());
    REQUIRE(store->adopt_name(kName).has_value());
    REQUIRE(store->commit({peer::StoreName{web, "c1"}, peer::StoreName{db, ""}}).has_value());
    db.tombstone = 1'700'000'000;
    REQUIRE(store->commit({peer::StoreName{db, ""}}).has_value());
    REQUIRE(store->set_name_server({.on = true, .for_host = true}).has_value());
    REQUIRE(store->set_name_server({.on = true, .for_host = false, .named = true}).has_value());
    REQUIRE(store->set_attached({"c1", "c2"}).has_value());
    REQUIRE(store->set_attached({"c1"}).has_value());
    CHECK_FALSE(store->load()->docker.block);
    REQUIRE(
        store->set_docker({.block = Cidr::parse("10.40.1.0/24"), .servers = "a b"}).has_value());
  }
  const StoredState state = opened(path)->load().value();
  CHECK(state.names == std::vector<peer::StoreName>{{web, "c1"}});
  CHECK(state.name_server == NameServerSwitch{.on = true, .for_host = false, .named = true});
  CHECK(state.attached == std::set<std::string>{"c1"});
  CHECK(state.docker == DockerSetup{.block = Cidr::parse("10.40.1.0/24"), .servers = "a b"});
  auto store = opened(path);
  REQUIRE(store->set_docker({}).has_value());
  CHECK(store->load()->docker == DockerSetup{});
}

}  // namespace store_test
