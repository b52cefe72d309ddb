// SPDX-License-Identifier: Apache-2.0
#include "router/health/host_table.h"

#include <doctest/doctest.h>

namespace weft::health {
namespace {

using namespace std::chrono_literals;

constexpr PeerName kLowest = PeerName::from_u48(1), kSelf = PeerName::from_u48(2),
                   kOther = PeerName::from_u48(3);
constexpr WallOffset kWall{.since_epoch = 400'000h};

// Three listed hosts are online and report. Only the lowest owns addresses.
struct ThreeHosts {
  ThreeHosts() {
    view.owners = {{kLowest, "a"}};
    view.listed = {kLowest, kSelf, kOther};
    come(kLowest, "a");
    come(kSelf, "b");
    come(kOther, "c");
    pass(1s);
  }
  void come(PeerName name, const char* nickname) {
    view.present[name] = {.nickname = nickname, .address = "192.0.2.1", .reachable = true};
    report(name, {.version = "1.0"});
  }
  void report(PeerName name, HostHealth health) {
    view.reports[name] = {.health = std::make_shared<const HostHealth>(std::move(health))};
  }
  void go(PeerName name) {
    view.present.erase(name);
    if (view.reports.contains(name)) view.reports[name].current = false;
    pass(1s);
  }
  void pass(Duration time) { table.update(now += time, view); }
  void restart(Duration downtime) {
    table = HostTable(kSelf, now += downtime, kWall, table.stored(kWall));
    view.reports.clear();
    pass(1s);
  }
  const Host& other() const { return table.hosts().at(kOther); }
  bool lists_other() const { return table.hosts().contains(kOther); }

  TimePoint now{1h};
  MeshView view;
  HostTable table{kSelf, now, kWall, {}};
};

}  // namespace

TEST_CASE(
    "host table: an offline host keeps its last report and last-seen time, also in a restart") {
  ThreeHosts mesh;
  const TimePoint seen = mesh.now;
  mesh.go(kOther);
  mesh.view.reports.erase(kOther);
  mesh.pass(40 * 24h);
  CHECK(mesh.other().presence == Presence::offline);
  CHECK(mesh.other().health != nullptr);
  CHECK(mesh.other().stale_since == seen);
  mesh.restart(1h);
  CHECK(mesh.other().last_seen == seen);
  CHECK(mesh.other().nickname == "c");
  CHECK(mesh.other().version == "1.0");
  CHECK(mesh.other().permanent());
  // It may have been online all the time that this host was not.
  CHECK(mesh.other().missed_since == mesh.now - 1s);
}

TEST_CASE(
    "host table: the report of a paused or restarted host is stale, and ends with a rollback") {
  ThreeHosts mesh;
  mesh.view.present[kOther].reachable = false;
  mesh.pass(1s);
  CHECK(mesh.other().presence == Presence::unreachable);
  CHECK(mesh.other().stale_since.has_value());
  mesh.view.present[kOther].reachable = true;
  mesh.pass(1s);
  CHECK_FALSE(mesh.other().stale_since.has_value());
  mesh.view.reports.erase(kOther);
  mesh.pass(1s);
  CHECK(mesh.other().stale_since.has_value());
  mesh.pass(60s);
  CHECK(mesh.other().health == nullptr);
  CHECK(mesh.other().version.empty());
}

TEST_CASE("host table: a host that has left stays away, although it is listed, until it returns") {
  ThreeHosts mesh;
  SUBCASE("it says so") {
    mesh.report(kOther, {.version = "1.0", .leaving = true});
    mesh.go(kOther);
  }
  SUBCASE("an older version hands its addresses over") {
    mesh.view.reports.erase(kOther);
    mesh.view.owners = {{kOther, "c"}};
    mesh.pass(1s);
    mesh.view.owners = {{kLowest, "a"}};
    mesh.pass(1s);
    mesh.go(kOther);
  }
  SUBCASE("it is revoked") {
    mesh.view.listed.erase(kOther);
    mesh.go(kOther);
  }
  SUBCASE("it is removed here") {
    mesh.go(kOther);
    mesh.table.remove(mesh.now, kOther);
    CHECK(mesh.table.announced() == std::vector{kOther});
  }
  SUBCASE("it is removed on another host") {
    mesh.go(kOther);
    mesh.view.reports[kLowest].departures = {kOther};
  }
  mesh.pass(1s);
  CHECK_FALSE(mesh.lists_other());
  mesh.restart(100 * 24h);
  CHECK_FALSE(mesh.lists_other());
  mesh.come(kOther, "c");
  mesh.pass(1s);
  mesh.go(kOther);
  CHECK(mesh.lists_other());
}

TEST_CASE("host table: a failed host is not taken for one that has left") {
  ThreeHosts mesh;
  SUBCASE("it had donated its addresses earlier") {
    mesh.view.owners = {{kOther, "c"}};
    mesh.pass(1s);
    mesh.view.owners = {{kLowest, "a"}};
    mesh.pass(30s);
  }
  SUBCASE("it still owns addresses, whatever others say") {
    mesh.view.owners = {{kOther, "c"}};
    mesh.view.reports[kLowest].departures = {kOther};
  }
  SUBCASE("this host has lost its ring and member list") {
    mesh.view.owners = {{kOther, "c"}};
    mesh.go(kOther);
    mesh.view.owners.reset();
    mesh.view.listed.clear();
  }
  SUBCASE("it was online when it was to be removed") {
    mesh.table.remove(mesh.now, kOther);
  }
  mesh.go(kOther);
  CHECK(mesh.lists_other());
}

TEST_CASE("host table: only the host with the lowest name keeps announcing a departure") {
  ThreeHosts mesh;
  mesh.go(kOther);
  mesh.table.remove(mesh.now, kOther);
  mesh.view.reports[kLowest].departures = {kOther};
  mesh.pass(1s);
  CHECK(mesh.table.announced().empty());
  mesh.come(PeerName::from_u48(4), "d");
  mesh.go(kLowest);
  CHECK(mesh.table.announced() == std::vector{kOther});
}

TEST_CASE("host table: an unlisted Weave host without addresses is forgotten after a day") {
  ThreeHosts mesh;
  const PeerName weave = PeerName::from_u48(4);
  mesh.view.present[weave] = {.nickname = "w", .address = "", .reachable = true};
  mesh.pass(1s);
  mesh.go(weave);
  CHECK_FALSE(mesh.table.hosts().at(weave).permanent());
  mesh.pass(24h);
  CHECK_FALSE(mesh.table.hosts().contains(weave));
}

TEST_CASE("host table: a stream of new names does not grow it beyond its limit") {
  ThreeHosts mesh;
  const MeshView before = mesh.view;
  for (std::uint64_t round = 1; round <= 3; ++round) {
    mesh.view = before;
    for (std::uint64_t i = 0; i < kRememberedMax / 2; ++i)
      mesh.come(PeerName::from_u48(round * kRememberedMax + i), "x");
    mesh.pass(1s);
  }
  CHECK(mesh.table.hosts().size() == kRememberedMax);
  CHECK(mesh.lists_other());
}

}  // namespace weft::health
