// SPDX-License-Identifier: Apache-2.0
#include "router/peer/name_news.h"

#include <map>

#include <doctest/doctest.h>

#include "router/dns/core/table_wire.h"

namespace name_news_test {

using namespace weft;
using namespace weft::peer;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint kStart{1h};
constexpr WallOffset kWall{1'700'000'000s};
const PeerName kA = PeerName::from_u48(1), kB = PeerName::from_u48(2);
constexpr Ipv4Addr kWeb{0x0a200001}, kDb{0x0a200002};

const auto kAll = [](PeerName) {
  return true;
};
const auto kNobody = [](PeerName) {
  return false;
};
// The holder of every address.
NameNews::Holder held_by(std::string holder) {
  return [holder = std::move(holder)](Ipv4Addr) {
    return holder;
  };
}
const auto kFree = held_by("");

std::size_t living(const NameNews& news) {
  return news.table().living_count();
}

// The message about one name of host A.
Bytes told(const std::string& name = "web.x.", WallOffset wall = kWall) {
  NameNews a(kA, wall);
  return a.message(kStart, a.add("c1", kWeb, name, kFree).value());
}

}  // namespace

TEST_CASE("name news: a name reaches another host once, and goes when its host goes") {
  NameNews b(kB, kWall);
  CHECK(b.on_message(kStart, kA, told(), kAll).foreign.size() == 1);
  CHECK(b.on_message(kStart, kA, told(), kAll).foreign.empty());
  CHECK(living(b) == 1);
  b.on_peer_gone(kStart, kA);
  CHECK(living(b) == 0);
  CHECK_FALSE(b.state(kStart).has_value());
  CHECK_FALSE(b.hash().has_value());
}

TEST_CASE("name news: the names of a host that has gone are answered a little longer") {
  NameNews b(kB, kWall);
  const auto answered = [&b] {
    return b.table().living().addresses("web.x.") != nullptr;
  };
  (void)b.on_message(kStart, kA, told(), kAll);
  b.on_peer_gone(kStart, kA);
  CHECK(answered());
  CHECK(b.next_deadline() == kStart + kNamesLinger);
  bool comes_back = false;
  SUBCASE("it stays away") {}
  SUBCASE("it comes back") {
    comes_back = !b.on_message(kStart, kA, told(), kAll).foreign.empty();
    CHECK(comes_back);
  }
  b.on_deadline(kStart + kNamesLinger);
  CHECK(answered() == comes_back);
}

TEST_CASE("name news: a clock that is far off costs the names, and is remembered") {
  NameNews b(kB, kWall);
  CHECK(b.on_message(kStart, kA, told("web.x.", {kWall.since_epoch + 900s}), kAll).foreign.size() ==
        1);
  CHECK(b.on_message(kStart, kA, told("db.x.", {kWall.since_epoch + 1h}), kAll).foreign.empty());
  REQUIRE(b.skew().has_value());
  CHECK(b.skew()->peer == kA);
  CHECK(b.skew()->seconds == 3600);
  b.set_clock(kStart, {kWall.since_epoch + 1h});
  CHECK(b.on_message(kStart, kA, told("db.x.", {kWall.since_epoch + 1h}), kAll).foreign.size() ==
        1);
  const Bytes endless = dns::write_table({.sent = std::numeric_limits<std::int64_t>::min()});
  CHECK(b.on_message(kStart, kA, endless, kAll).foreign.empty());
}

TEST_CASE("name news: a clock that is far off does not keep a removed name alive") {
  const auto nobody = [](Ipv4Addr) {
    return std::string();
  };
  NameNews a(kA, kWall);
  NameNews b(kB, kWall);
  b.on_message(kStart, kA, a.message(kStart, a.add("c1", kWeb, "web.x.", nobody).value()), kAll);
  REQUIRE(living(b) == 1);
  a.set_clock(kStart, {kWall.since_epoch + 1h});
  b.on_message(kStart, kA, a.message(kStart, a.remove(kStart, {})), kAll);
  CHECK(b.skew().has_value());
  CHECK(living(b) == 0);
}

TEST_CASE("name news: a clock that is corrected ends the complaint on both hosts at once") {
  const auto nobody = [](Ipv4Addr) {
    return std::string();
  };
  NameNews a(kA, {kWall.since_epoch + 1h});
  NameNews b(kB, kWall);
  b.on_message(kStart, kA, a.message(kStart, a.add("c1", kWeb, "web.x.", nobody).value()), kAll);
  a.on_message(kStart, kB, b.message(kStart, {}), kAll);
  REQUIRE((a.skew() && b.skew() && living(b) == 0));
  CHECK_FALSE(a.set_clock(kStart, {kWall.since_epoch + 1h + 1s}).has_value());
  const auto broadcast = a.set_clock(kStart, kWall);
  CHECK_FALSE(a.skew().has_value());
  REQUIRE(broadcast.has_value());
  b.on_message(kStart, kA, *broadcast, kAll);
  CHECK_FALSE(b.skew().has_value());
  CHECK(living(b) == 1);
}

TEST_CASE("name news: names that come before their host are taken when it has come") {
  NameNews b(kB, kWall);
  CHECK(b.on_message(kStart, kA, told(), kNobody).foreign.empty());
  CHECK(b.on_topology(kStart + 1s, kNobody).foreign.empty());
  CHECK(b.on_topology(kStart + 2s, kAll).foreign.size() == 1);
  CHECK(living(b) == 1);
  b.on_message(kStart, kA, told("db.x."), kNobody);
  CHECK(b.on_topology(kStart + kStrangersWait, kAll).foreign.empty());
}

TEST_CASE("name news: leases: a name ends with the lease of its address, older or newer than it") {
  std::map<Ipv4Addr, std::string> held{{kWeb, "c1"}};
  const auto holder = [&](Ipv4Addr address) {
    return held.contains(address) ? held[address] : "";
  };
  NameNews a(kA, kWall);
  REQUIRE(a.add("c1", kWeb, "web.x.", holder).value().size() == 1);
  REQUIRE(a.add("weave:extern", kDb, "db.x.", holder).value().size() == 1);
  CHECK(a.on_leases(kStart, {}, holder).empty());
  held = {{kDb, "c2"}};
  const auto ended = a.on_leases(kStart, {*Cidr::make(kDb, 12)}, holder);
  REQUIRE(ended.size() == 1);
  CHECK(ended.front().name == "web.x.");
  held = {{kDb, "c3"}};  // who has waited for an address
  CHECK(a.on_leases(kStart, {*Cidr::make(kDb, 12)}, holder).front().name == "db.x.");
}

TEST_CASE("name news: restart: stored names are there, and end with their leases, too") {
  NameNews before(kA, kWall);
  const auto web = before.add("c1", kWeb, "web.x.", held_by("c1")).value();
  for (const char* holder : {"c1", ""}) {
    NameNews after(kA, kWall);
    CHECK(after.restore(kStart, {{web.front(), holder}}, held_by("c1")).empty());
    CHECK(living(after) == 1);
    CHECK(after.on_leases(kStart, {}, kFree).size() == 1);
  }
  NameNews after(kA, kWall);
  CHECK(after.restore(kStart, {{web.front(), "c1"}}, held_by("c2")).size() == 1);
  CHECK(living(after) == 0);
}

TEST_CASE("name news: restart: others believe a name that they have just heard to be gone") {
  NameNews b(kB, kWall);
  NameNews a(kA, kWall);
  b.on_message(kStart, kA, a.message(kStart, a.add("c1", kWeb, "web.x.", kFree).value()), kAll);
  b.on_message(kStart, kA, a.message(kStart, a.remove(kStart, {})), kAll);
  REQUIRE(living(b) == 0);
  NameNews again(kA, kWall);
  again.restore(kStart, {}, kFree);
  const auto web = again.add("c1", kWeb, "web.x.", kFree).value();
  CHECK(b.on_message(kStart, kA, again.message(kStart, web), kAll).foreign.size() == 1);
  CHECK(living(b) == 1);
}

TEST_CASE("name news: a host that has just come does not tell all what it hears of all") {
  NameNews a(kA, kWall);
  NameNews::Entries many;
  for (int i = 0; i < 300; ++i) {
    const std::string name = "n" + std::to_string(i) + ".x.";
    many.push_back(a.add("c1", kWeb, name, kFree).value().front());
  }
  NameNews b(kB, kWall);
  CHECK(b.on_message(kStart, kA, a.message(kStart, many), kAll).foreign.empty());
  CHECK(living(b) == 300);
  a.remove(kStart, {});
  NameNews c(kB, kWall);
  REQUIRE(c.on_message(kStart, kA, told(), kAll).foreign.size() == 1);
  CHECK(c.on_message(kStart, kA, a.message(kStart, many), kAll).foreign.size() == 300);
}

TEST_CASE("name news: tombstones are swept in time, and until then there is a deadline") {
  NameNews a(kA, kWall);
  REQUIRE(a.add("c1", kWeb, "web.x.", kFree).has_value());
  CHECK_FALSE(a.next_deadline().has_value());
  CHECK(a.remove(kStart, {}).size() == 1);
  TimePoint now = kStart;
  while (const auto next = a.next_deadline()) {
    REQUIRE(*next > now);
    now = *next;
    a.on_deadline(now);
  }
  CHECK(a.table().size() == 0);
  CHECK(now - kStart <= 31min);
}

TEST_CASE("name news: bad input: an unreadable message changes nothing") {
  NameNews b(kB, kWall);
  CHECK(b.on_message(kStart, kA, as_bytes("what is this"), kAll).foreign.empty());
  CHECK_FALSE(b.skew().has_value());
}

TEST_CASE("name news: changes soon after a broadcast wait, and each entry is sent once") {
  NameNews a(kA, kWall);
  CHECK(a.publish(kStart, a.add("c1", kWeb, "web.x.", kFree).value()).has_value());
  CHECK_FALSE(a.publish(kStart, a.add("c1", kDb, "db.x.", kFree).value()).has_value());
  CHECK_FALSE(a.publish(kStart, a.remove(kStart, {})).has_value());
  REQUIRE(a.next_deadline() == kStart + kNamesPause);
  const auto sent = dns::parse_table(a.on_deadline(kStart + kNamesPause).broadcast.value());
  CHECK(sent->entries == a.table().entries());
}

TEST_CASE(
    "name news: neighbors are asked to compare when a host whose names were dropped is back") {
  NameNews b(kB, kWall);
  b.on_message(kStart, kA, told(), kAll);
  b.on_peer_gone(kStart, kA);
  b.on_topology(kStart, kNobody);
  CHECK_FALSE(b.on_deadline(kStart + 1s).compare);
  b.on_topology(kStart + 1s, kAll);
  CHECK(b.on_deadline(kStart + 2s).compare);
}

TEST_CASE("name news: limits: the state for older hosts stays within their limits") {
  NameNews b(kB, kWall);
  REQUIRE(b.add("c1", kWeb, "own.x.", kFree).has_value());
  const std::string label(60, 'n');
  for (std::uint64_t origin = 3; origin < 7; ++origin) {
    NameNews::Entries entries(dns::kEntriesOfOnePeerMax,
                              {.container = std::string(dns::kContainerIdMax, 'c'),
                               .origin = PeerName::from_u48(origin),
                               .name = label + "." + label + "." + label + "." + label + "."});
    for (std::uint32_t i = 0; i < entries.size(); ++i)
      entries[i].address = Ipv4Addr{i + 1};
    CHECK(b.table().fits_message());
    b.on_message(kStart, kA, b.message(kStart, entries), kAll);
  }
  CHECK(living(b) == 1 + 4 * dns::kEntriesOfOnePeerMax);
  CHECK_FALSE(b.table().fits_message());
  const auto state = dns::parse_table(b.state(kStart).value());
  CHECK(state->entries.size() == 1 + 3 * dns::kEntriesOfOnePeerMax);
  CHECK(state->entries.back().name == "own.x.");
}

}  // namespace name_news_test
