// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/table.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "router/dns/core/table_wire.h"

namespace table_test {

using namespace weft;
using namespace weft::dns;

namespace {

constexpr UnixTime kNow = 1'700'000'000;
const PeerName kHere = PeerName::from_u48(1), kThere = PeerName::from_u48(2);
constexpr Ipv4Addr kWeb{0x0a200001}, kDb{0x0a200002};

const auto kAll = [](PeerName) {
  return true;
};

std::vector<IpAddr> asked(const Table& table, std::string_view name) {
  const auto* found = table.living().addresses(name);
  std::vector<IpAddr> out;
  if (found == nullptr) return out;
  for (const auto& [address, holders] : *found)
    out.push_back(address);
  return out;
}

Entry added(Table& table, const IpAddr& address, const std::string& name) {
  auto entry = table.add("c1", address, name);
  REQUIRE((entry && *entry));
  return **entry;
}

Entry foreign(std::string name, std::int64_t version = 0, UnixTime tombstone = 0) {
  return {.container = "c1",
          .origin = kThere,
          .address = kWeb,
          .name = std::move(name),
          .version = version,
          .tombstone = tombstone};
}

}  // namespace

TEST_CASE("names table: own: a withheld name is dead for all, but stays registered") {
  Table table(kHere), other(kThere);
  Entry first = added(table, kWeb, "web.weave.local.");
  other.merge(kNow, {first, added(table, kDb, "db.weave.local.")}, kAll);
  other.merge(kNow, table.withhold(kNow, {kWeb}), kAll);
  CHECK(asked(other, first.name).empty());
  CHECK((other.living_count() == 1 && other.hash() == table.hash()));
  first.version += 5;
  table.merge(kNow, {first}, kAll);
  table.sweep(kNow + 2 * kTombstoneSeconds);
  CHECK_FALSE(table.add("c1", kWeb, first.name)->has_value());
  CHECK((table.names_here(kWeb) && asked(table, first.name).empty()));
  SUBCASE("it returns") {
    other.merge(kNow, table.withhold(kNow, {}), kAll);
    CHECK(asked(other, first.name).size() == 1);
  }
  SUBCASE("unless it was removed") {
    CHECK_FALSE(table.remove(kNow, {.address = kWeb}).at(0).registered());
    CHECK((table.withhold(kNow, {}).empty() && !table.names_here(kWeb)));
  }
}

TEST_CASE("names table: own: a name lives until it is removed, and again when it is added again") {
  Table table(kHere);
  CHECK(added(table, kWeb, "Web.x.").name == "web.x.");
  CHECK_FALSE(table.add("c1", kWeb, "web.x.").value());
  CHECK(table.names_here(kWeb));
  const auto removed = table.remove(kNow, {.container = {}, .address = kWeb, .name = {}});
  REQUIRE(removed.size() == 1);
  CHECK(removed.front().tombstone == kNow);
  CHECK(removed.front().version == 1);
  CHECK(asked(table, "web.x.").empty());
  CHECK_FALSE(table.names_here(kWeb));
  CHECK(table.remove(kNow, {}).empty());
  CHECK(added(table, kWeb, "web.x.").version == 2);
  CHECK(asked(table, "web.x.") == std::vector<IpAddr>{kWeb});
}

TEST_CASE("names table: IPv6: an entry of its own, which travels, and ends with its number") {
  Table table(kHere);
  added(table, kWeb, "web.x.");
  const Bytes ipv4_alone = write_table({.sent = kNow, .entries = table.entries()});
  CHECK(as_text(ipv4_alone).find("Entries6") == std::string_view::npos);
  added(table, *IpAddr::parse("fd10:32::a20:1"), "web.x.");
  const Bytes both = write_table({.sent = kNow, .entries = table.entries()});
  CHECK(parse_table(both).value().entries == table.entries());
  CHECK(table.remove(kNow, {.container = {}, .address = kWeb, .name = {}}).size() == 2);
}

TEST_CASE("names table: own: a selection removes what it names, and nothing of others") {
  Table table(kHere);
  added(table, kWeb, "web.x.");
  added(table, kDb, "db.x.");
  added(table, kDb, "web.x.");
  table.merge(kNow, {foreign("web.x.")}, kAll);
  CHECK(table.remove(kNow, {.container = "c2", .address = {}, .name = {}}).empty());
  CHECK(table.remove(kNow, {.container = "c1", .address = kDb, .name = "WEB.x."}).size() == 1);
  CHECK(table.remove(kNow, {}).size() == 2);
  CHECK(asked(table, "web.x.") == std::vector<IpAddr>{kWeb});
}

TEST_CASE("names table: merge: the order of messages does not matter, nor does repetition") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SeededRng rng(seed);
    std::vector<Entry> told;
    for (int i = 0; i < 30; ++i) {
      Entry entry =
          foreign(rng.below(2) == 0 ? "web.x." : "Web.x.", static_cast<std::int64_t>(rng.below(4)),
                  rng.below(2) == 0 ? 0 : kNow - static_cast<UnixTime>(rng.below(3)));
      entry.address = kWeb + static_cast<std::uint32_t>(rng.below(2));
      entry.origin = PeerName::from_u48(2 + rng.below(2));
      told.push_back(entry);
    }
    Table a(kHere);
    Table b(PeerName::from_u48(9));
    a.merge(kNow, told, kAll);
    for (std::size_t left = told.size(); left > 0; --left) {
      std::swap(told[left - 1], told[rng.below(left)]);
      b.merge(kNow, {told[left - 1]}, kAll);
    }
    CAPTURE(seed);
    CHECK(a.entries() == b.entries());
    CHECK(a.hash() == b.hash());
    CHECK(a.merge(kNow, b.entries(), kAll).changed.empty());
  }
}

TEST_CASE("names table: merge: only what changed is passed on, and strangers are named") {
  Table table(kHere);
  auto merged = table.merge(kNow, {foreign("web.x.", 1)}, kAll);
  CHECK(merged.changed.size() == 1);
  CHECK(table.merge(kNow, {foreign("web.x.", 1), foreign("web.x.", 0)}, kAll).changed.empty());
  merged = table.merge(kNow, {foreign("db.x.")}, [](PeerName) { return false; });
  CHECK(merged.strangers.size() == 1);
  CHECK(table.size() == 1);
}

TEST_CASE("names table: correct: what others have wrong of us is outbid, and ends with them") {
  Table before(kHere);
  added(before, kWeb, "web.x.");
  added(before, kDb, "old.x.");
  const auto removed = before.remove(kNow, {.container = {}, .address = {}, .name = "web.x."});
  Table there(kThere);
  there.merge(kNow, before.entries(), kAll);

  Table after(kHere);  // the next run, which has stored nothing
  added(after, kWeb, "web.x.");
  const auto merged = after.merge(kNow + 5, there.entries(), kAll);
  CHECK(merged.corrected.size() == 2);
  there.merge(kNow + 5, merged.corrected, kAll);
  CHECK(asked(there, "web.x.") == std::vector<IpAddr>{kWeb});
  CHECK(asked(there, "old.x.").empty());
  CHECK(after.merge(kNow + 5, there.entries(), kAll).corrected.empty());
}

TEST_CASE("names table: correct: our entry takes the letters that a Weave run of us has spread") {
  Table table(kHere);
  added(table, kWeb, "web.x.");
  Entry told = foreign("Web.x.");
  told.origin = kHere;
  const auto corrected = table.merge(kNow, {told}, kAll).corrected;
  REQUIRE(corrected.size() == 1);
  CHECK(corrected.front().name == "Web.x.");
  CHECK(corrected.front().alive());
  CHECK(table.size() == 1);
  CHECK(table.merge(kNow, corrected, kAll).corrected.empty());
}

TEST_CASE("names table: restart: stored names are there, and others' newer word is outbid") {
  Table table(kHere);
  Entry stored = foreign("web.x.", 3);
  table.restore({stored}, 0);
  CHECK(table.size() == 0);  // of another host
  stored.origin = kHere;
  table.restore({stored, stored}, 0);
  CHECK(asked(table, "web.x.") == std::vector<IpAddr>{kWeb});
  stored.version = 4;
  stored.tombstone = kNow;
  CHECK(table.merge(kNow, {stored}, kAll).corrected.front().version == 5);
  CHECK(asked(table, "web.x.") == std::vector<IpAddr>{kWeb});
}

TEST_CASE("names table: age: tombstones end after half an hour, and do not come back") {
  Table table(kHere);
  table.merge(kNow, {foreign("web.x.", 1, kNow)}, kAll);
  table.sweep(kNow + kTombstoneSeconds - 1);
  CHECK(table.size() == 1);
  table.sweep(kNow + kTombstoneSeconds);
  CHECK(table.size() == 0);
  CHECK(table.hash() == 0);
  table.merge(kNow + kTombstoneSeconds, {foreign("web.x.", 1, kNow)}, kAll);
  CHECK(table.size() == 0);
}

TEST_CASE("names table: a host that leaves takes its names along") {
  Table table(kHere);
  added(table, kWeb, "web.x.");
  table.merge(kNow, {foreign("db.x.")}, kAll);
  table.forget(kThere);
  CHECK(asked(table, "db.x.").empty());
  CHECK(asked(table, "web.x.") == std::vector<IpAddr>{kWeb});
}

TEST_CASE("names table: limits: one host cannot take all the room, and text has a limit") {
  Table table(kHere);
  std::vector<Entry> many;
  for (std::uint32_t i = 0; i <= kEntriesOfOnePeerMax; ++i) {
    many.push_back(foreign("web.x."));
    many.back().address = Ipv4Addr{i};
  }
  CHECK(table.merge(kNow, many, kAll).changed.size() == kEntriesOfOnePeerMax);
  CHECK(table.ignored() == 1);
  added(table, kWeb, "web.x.");
  for (std::uint32_t i = 0; i < kEntriesOfOnePeerMax; ++i)
    (void)table.add(std::string(kContainerIdMax, 'c'), Ipv4Addr{i}, "web.x.");
  const auto full = table.add("c1", kDb, "web.x.");
  REQUIRE_FALSE(full.has_value());
  CHECK(full.error().code == Errc::too_large);
}

TEST_CASE("names wire: what is written is read again; of Web and web one is written") {
  TableMessage message{.sent = kNow,
                       .entries = {foreign("web.x.", 2), foreign("Web.x.", 1), foreign("db.x.")}};
  const auto read = parse_table(write_table(message));
  REQUIRE(read.has_value());
  CHECK(read->sent == kNow);
  CHECK(read->entries == std::vector{foreign("db.x."), foreign("web.x.", 2)});
}

TEST_CASE("names wire: entries beyond the limits are left out, and the others stay") {
  Entry long_id = foreign("web.x.");
  long_id.container = std::string(kContainerIdMax + 1, 'c');
  TableMessage message{
      .sent = kNow,
      .entries = {long_id, foreign("no dot"), foreign("a b."), foreign("web.x.", kVersionMax + 1),
                  foreign("db.x.", -1), foreign("web.x.", 0, -1), foreign("good.x.")}};
  const auto read = parse_table(write_table(message));
  REQUIRE(read.has_value());
  CHECK(read->entries == std::vector{foreign("good.x.")});
  CHECK_FALSE(parse_table(as_bytes("what is this")).has_value());
}

TEST_CASE("names table: limits: living names take the places of removed ones") {
  Table table(kHere);
  for (std::size_t i = 0; i < kEntriesOfOnePeerMax; ++i)
    added(table, kWeb, "n" + std::to_string(i) + ".x.");
  CHECK_FALSE(table.add("c1", kWeb, "more.x.").has_value());
  table.remove(kNow, {.container = {}, .address = {}, .name = "n7.x."});
  added(table, kWeb, "more.x.");
  CHECK_FALSE(table.add("c1", kWeb, "most.x.").has_value());

  std::vector<Entry> theirs;
  for (std::size_t i = 0; i < kEntriesOfOnePeerMax; ++i)
    theirs.push_back(foreign("n" + std::to_string(i) + ".x.", 1, kNow));
  theirs.push_back(foreign("a.x."));
  theirs.push_back(foreign("b.x."));
  CHECK(table.merge(kNow, theirs, kAll).changed.size() == kEntriesOfOnePeerMax + 2);
  CHECK(asked(table, "b.x.").size() == 1);
  CHECK(table.ignored() == 0);
}

}  // namespace table_test
