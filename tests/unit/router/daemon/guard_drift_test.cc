// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/guard_drift.h"

#include <utility>

#include <doctest/doctest.h>

namespace guard_drift_test {

using namespace weft;
using namespace weft::daemon;
using attachments::GuardRecord;
using linux_net::GuardEntries;
using linux_net::Link;
using linux_net::PodGuard;

namespace {

PodGuard guard(const char* name, std::uint64_t mac, std::uint32_t address) {
  return {.host_name = name, .mac = {mac}, .addresses = {Ipv4Addr{address}}};
}

// A host with one container, whose rules are in force.
struct Guarded {
  PodGuard own = guard("vethwepl1", 0x0e01, 0x0a200005);
  linux_net::GuardEntryListing table{.intact = true, .entries = linux_net::entries_of(own)};
  std::vector<GuardRecord> records{{.container = "c1", .host_name = "vethwepl1", .guard = own}};
  std::vector<Link> links{{.index = {7},
                           .name = "vethwepl1",
                           .kind = "veth",
                           .up = true,
                           .master = {4},
                           .peer = {2},
                           .peer_is_elsewhere = true}};
  GuardDrift drift;

  GuardRepair look() {
    GuardRepair found = drift.look(table, records, links);
    for (const auto* entries : {&found.stale, &found.remove}) {
      for (const auto& entry : *entries)
        CHECK(table.entries.erase(entry) == 1);  // or the kernel refuses the transaction
    }
    table.entries.insert(found.add.begin(), found.add.end());
    table.intact = table.intact || found.rules;
    return found;
  }
  void load(const PodGuard& saved) { table.entries = linux_net::entries_of(saved); }
  bool right() const { return table.entries == linux_net::entries_of(own); }
};

}  // namespace

TEST_CASE("guard drift: saved rules: the container that came after them gets its own, soon") {
  Guarded host;
  CHECK_FALSE(host.look().any());
  SUBCASE("another MAC and address") {
    host.load(guard("vethwepl1", 0x0e99, 0x0a200009));
  }
  SUBCASE("another address") {
    host.load(guard("vethwepl1", 0x0e01, 0x0a200009));
  }
  SUBCASE("none") {
    host.table.entries.clear();
  }
  SUBCASE("both, since they were loaded without a flush") {
    host.table.entries.merge(linux_net::entries_of(guard("vethwepl1", 0x0e99, 0x0a200009)));
  }
  const GuardRepair first = host.look();
  CHECK_FALSE(first.any());
  CHECK(first.unsure);
  const GuardRepair second = host.look();
  CHECK(second.text() == "those of vethwepl1");
  CHECK_FALSE(second.unsure);
  CHECK(host.right());
  CHECK_FALSE(host.look().any());
}

TEST_CASE("guard drift: flush: all come back at once, also after a restart of ours") {
  Guarded host;
  host.table = {};
  const GuardRepair found = host.look();
  CHECK(found.rules);
  CHECK(host.right());
}

TEST_CASE("guard drift: a host without containers needs no table") {
  Guarded host;
  host.table = {};
  host.links.clear();
  CHECK_FALSE(host.look().any());
}

TEST_CASE("guard drift: a first container that arrives during a check causes no repair") {
  Guarded host;
  const auto links = std::exchange(host.links, {});
  const auto table = std::exchange(host.table, {});
  CHECK_FALSE(host.look().any());
  host.links = links;
  const GuardRepair racing = host.look();
  CHECK_FALSE(racing.any());
  CHECK(racing.unsure);
  SUBCASE("The next check finds the plugin's table.") {
    host.table = table;
    CHECK_FALSE(host.look().any());
  }
  SUBCASE("The next check restores a table that is really missing.") {
    CHECK(host.look().rules);
  }
  CHECK(host.right());
}

TEST_CASE("guard drift: what the plugin changes between two looks is the plugin's") {
  Guarded host;
  const PodGuard next = guard("vethwepl1", 0x0e02, 0x0a200006);
  host.records[0].guard = next;
  CHECK(host.look().unsure);
  host.load(next);
  const GuardRepair found = host.look();
  CHECK_FALSE(found.any());
  CHECK_FALSE(found.unsure);
}

TEST_CASE("guard drift: a container that may send anything is not held to saved rules") {
  Guarded host;
  host.records[0].guard.reset();
  host.look();
  host.look();
  CHECK(host.table.entries.empty());
}

TEST_CASE("guard drift: without records the rules are kept as they were seen") {
  Guarded host;
  host.records.clear();
  CHECK_FALSE(host.look().any());
  SUBCASE("they are flushed") {
    host.table = {};
    CHECK(host.look().rules);
    CHECK(host.right());
  }
  SUBCASE("saved ones are loaded") {
    host.load(guard("vethwepl1", 0x0e99, 0x0a200009));
    host.look();
    host.look();
    CHECK(host.right());
  }
  SUBCASE("the plugin adds the address of another interface") {
    host.own.addresses.emplace_back(Ipv4Addr{0x0a200006});
    host.load(host.own);
    CHECK_FALSE(host.look().unsure);
  }
  SUBCASE("another container comes under the same name") {
    host.links[0].index = {9};
    host.load(guard("vethwepl1", 0x0e99, 0x0a200009));
    CHECK_FALSE(host.look().unsure);
  }
}

TEST_CASE("guard drift: interfaces that are gone, down or not a container's are left alone") {
  Guarded host;
  host.table.entries.clear();
  SUBCASE("gone") {
    host.links.clear();
  }
  SUBCASE("down: the plugin is at work") {
    host.links[0].up = false;
  }
  SUBCASE("another's") {
    host.links[0].peer_is_elsewhere = false;
  }
  CHECK_FALSE(host.look().unsure);
}

TEST_CASE("guard drift: of two records for one interface the newer one counts") {
  Guarded host;
  host.records.insert(host.records.begin(), {.container = "c0",
                                             .host_name = "vethwepl1",
                                             .guard = guard("vethwepl1", 0x0e99, 0x0a200009)});
  CHECK_FALSE(host.look().unsure);
}

}  // namespace guard_drift_test
