// SPDX-License-Identifier: Apache-2.0
// An allocator that starts from what it stored, and meets rings that changed meanwhile.
#include "ipam-crdt/interval_set.h"
#include "ipam-crdt/ring_wire.h"
#include "tests/unit/ipam-crdt/solo.h"

using namespace weft;
using namespace weft::ipam;
using namespace weft::ipam::test;

namespace {

// The ring after `to` took over what was `from`'s, as told by `to`.
RingData taken_over(const RingData& ring, PeerName from, PeerName to) {
  auto copy = Ring::restore(ring, to);
  REQUIRE(copy.has_value());
  copy->transfer(from, to);
  return copy->data();
}

RingData given(const RingData& ring, PeerName from, IpRange range, PeerName to) {
  auto copy = Ring::restore(ring, from);
  REQUIRE(copy.has_value());
  copy->grant(range, to);
  return copy->data();
}

IpRange single(const char* addr) {
  return Cidr::parse(std::string(addr) + "/32")->range();
}

}  // namespace

TEST_CASE("allocator: restart: holders, ring and versions are as they were") {
  Solo solo({.init = kBoth});
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  CHECK(solo.claim("b", "10.32.0.77/24") == "done");
  CHECK(solo.claim("out", "192.168.0.1/24") == "done");
  RingData before = solo.ring();
  OwnedMap owned = solo->owned();
  solo.restart();
  CHECK(solo.ring() == before);
  CHECK(solo->owned() == owned);
  CHECK(solo->status().active == 2);
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  CHECK(solo.allocate("c") == "10.32.0.2/24");
}

TEST_CASE("allocator: restart: a ring of another range or name, or none, is set aside aloud") {
  Solo solo({.init = kAlone});
  solo.allocate("a");
  SoloConfig good = solo.config;

  solo.config.universe = "10.40.0.0/24";
  solo.restart();
  CHECK(solo.said("log: the stored ring is ignored: it covers [10.32.0.0,10.32.1.0)"));
  CHECK(solo.ring().universe == Cidr::parse("10.40.0.0/24")->range());

  solo.config = good;
  solo.config.name = kOther;
  solo.quiet();
  solo.restart();
  CHECK(solo.said("ignored: it belongs to 7a:00:00:00:00:01"));

  solo.config = good;
  solo.config.disk.ring = Bytes(40, Byte{0x55});
  solo.quiet();
  solo.restart();
  CHECK(solo.said("log: the stored ring is ignored: "));
  CHECK(solo->status().active == 1);  // the seed's ring, with what containers hold
}

TEST_CASE(
    "allocator: restart: a range taken over meanwhile is yielded and addresses claimed back") {
  Solo solo({.init = kBoth});
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  CHECK(solo.allocate("b") == "10.32.0.2/24");
  RingData theirs = taken_over(solo.ring(), kSelf, kOther);
  solo.reachable = {kOther};
  solo.restart();
  solo.quiet();
  CHECK(solo.hear(theirs).empty());
  CHECK(ranges_of(solo.ring(), kSelf).empty());
  CHECK(held_in(solo->owned(), "a", *Cidr::parse("10.32.0.0/24")).size() ==
        1);  // its container has it
  REQUIRE(solo->status().strays.size() == 2);
  CHECK(solo->status().strays.at(0).owner == kOther);
  CHECK(solo.said("ask 10.32.0.1-10.32.0.2"));
  CHECK_FALSE(solo.said("ask 10.32.0.2-"));

  RingData back = given(solo.ring(), kOther, single("10.32.0.1"), kSelf);
  CHECK(solo.hear(back).empty());
  CHECK(solo.said("ask 10.32.0.2-10.32.0.2"));
  solo.deny(single("10.32.0.2"));
  CHECK(solo->status().active == 1);
  CHECK(solo->status().strays.size() == 1);
  CHECK(solo->status().pending_claims.empty());
  CHECK(solo.said("claim by b failed after all: address 10.32.0.2/24 is owned by other peer"));
  CHECK(solo.release("b").empty());
  CHECK(solo->status().strays.empty());
}

TEST_CASE("allocator: restart: an address that is claimed back and freed meanwhile is nobody's") {
  Solo solo({.init = kBoth});
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  RingData theirs = taken_over(solo.ring(), kSelf, kOther);
  solo.reachable = {kOther};
  solo.restart();
  CHECK(solo.hear(theirs).empty());
  REQUIRE(solo->status().pending_claims.size() == 1);
  CHECK(solo.release("a", "10.32.0.1").empty());
  CHECK(solo->status().pending_claims.empty());
  CHECK(solo->status().strays.empty());
  // What the other had on its way comes all the same.
  CHECK(solo.hear(given(solo.ring(), kOther, single("10.32.0.1"), kSelf)).empty());
  CHECK(solo->status().active == 0);
  CHECK(held_in(solo->owned(), "a", *Cidr::parse("10.32.0.0/24")).empty());
  CHECK_FALSE(solo.release("a", "10.32.0.1").empty());
}

TEST_CASE("allocator: a running host yields a range that was taken over, and claims back") {
  Solo solo({.init = kBoth});
  CHECK(solo.hear(solo.ring()).empty());
  solo.pass(std::chrono::hours(1));
  const RingData theirs = taken_over(solo.ring(), kSelf, kOther);
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  solo.reachable = {kOther};
  CHECK(solo.hear(theirs).empty());
  CHECK(solo.said("ask 10.32.0.1-10.32.0.1"));
  CHECK(solo.allocate("b").empty());
  CHECK(solo.hear(given(solo.ring(), kOther, single("10.32.0.1"), kSelf)).empty());
  CHECK(solo->status().strays.empty());
  CHECK(solo.answer().empty());
}

TEST_CASE("allocator: restart: what was taken before any peer's ring was heard yields to it") {
  Solo solo({.init = kBoth});
  solo.allocate("a");
  RingData theirs = taken_over(solo.ring(), kSelf, kOther);
  solo.reachable = {kOther};
  solo.restart();
  CHECK(solo.claim("_", "10.32.0.9/24", true) == "done");  // a container that is found alive
  CHECK(solo.allocate("b") == "10.32.0.2/24");
  CHECK(solo.hear(theirs).empty());
  CHECK(ranges_of(solo.ring(), kSelf).empty());
  CHECK(solo->status().strays.size() == 3);
  CHECK(solo.said("ask 10.32.0.1-10.32.0.2"));
  CHECK(solo.said("ask 10.32.0.9-10.32.0.9"));
}

TEST_CASE(
    "allocator: restart: an outdated ring gives nothing until a peer has told the newer one") {
  Solo solo({.init = kBoth});
  RingData theirs = taken_over(solo.ring(), kSelf, kOther);
  solo.config.disk.outdated = true;
  solo.restart();
  CHECK(solo.allocate("a").empty());
  REQUIRE(solo->status().pending_allocates.size() == 1);
  CHECK(solo->status().pending_allocates[0].reason.find("newer than ours") != std::string::npos);
  solo.reachable = {kOther};
  CHECK(solo.hear(given(theirs, kOther, Cidr::parse("10.32.0.64/26")->range(), kSelf)).empty());
  CHECK(solo.answer() == "10.32.0.64/24");

  solo.restart();
  CHECK(solo.allocate("b").empty());
  CHECK(solo.hear(solo.ring()).empty());  // ours was the newest after all
  CHECK(solo.answer() == "10.32.0.65/24");

  solo.restart();
  CHECK(solo.allocate("c").empty());
  solo.pass(std::chrono::seconds(11));  // nobody is there
  CHECK(solo.answer() == "10.32.0.66/24");
}

TEST_CASE("allocator: a tie: without addresses in use the lower name wins on both sides") {
  Solo self({.init = kBoth});
  RingData theirs = self.ring();
  theirs.entries.at(0).peer = kOther;  // the same token and version, the same free
  Solo other({.init = kBoth,
              .name = kOther,
              .disk = {.ring = write_ring({theirs.universe, kOther, theirs.entries, theirs.seeds}),
                       .owned = {}}});
  RingData mine = self.ring();
  CHECK(self.hear(other.ring()).empty());
  CHECK(other.hear(mine, kSelf).empty());
  CHECK(self.ring().entries == other.ring().entries);
  CHECK(self.ring().entries.at(0).peer == kSelf);
}

TEST_CASE("allocator: a tie: the loser claims its addresses back") {
  Solo self({.init = kBoth});
  RingData theirs = self.ring();
  theirs.entries.at(0).peer = kOther;
  self.allocate("a");
  theirs.entries.at(0).version = self.ring().entries.at(0).version;
  theirs.entries.at(0).free = 128;  // the rival has more free, and no claim to it
  self.reachable = {kOther};
  CHECK(self.hear(theirs).empty());
  CHECK(self.ring().entries == theirs.entries);
  CHECK(self.said("ask 10.32.0.1-10.32.0.1"));
}

TEST_CASE("allocator: an address in use that its owner denies is a stray, and is asked for again") {
  Solo solo({.init = "seed=7a:0:0:0:0:2"});
  solo.reachable = {kOther};
  for (const bool in_use : {false, true}) {
    solo.ask(Claim{.owner = "_", .address = *Cidr::parse("10.32.0.9/24"), .in_use = in_use});
    solo.deny(single("10.32.0.9"));
    CHECK(solo.answer().starts_with("refused"));
    CHECK(solo->status().strays.size() == (in_use ? 1 : 0));
  }
  CHECK(solo->status().pending_claims.empty());
  solo.ask(Claim{.owner = "_", .address = *Cidr::parse("10.32.0.9/24"), .in_use = true});
  solo.deny(single("10.32.0.9"));
  solo.pass(std::chrono::minutes(1));
  CHECK(solo->load().claims == 1);
  SUBCASE("the owner hands it over at last") {
    CHECK(solo.hear(given(solo.ring(), kOther, single("10.32.0.9"), kSelf)).empty());
    CHECK(solo->status().active == 1);
  }
  SUBCASE("its container ends") {
    CHECK(solo.release("10.32.0.9", "10.32.0.9").empty());
  }
  CHECK(solo->status().strays.empty());
  CHECK(solo->load().claims == 0);
}

TEST_CASE("allocator: allocations wait until the owner of a claimed gateway answers") {
  Solo solo({.init = kBoth});
  solo.reachable = {kOther};
  solo.ask(Claim{.owner = "bridge",
                 .address = *Cidr::parse("10.32.0.200/24"),
                 .in_use = true,
                 .is_gateway = true});
  CHECK(solo.allocate("bridge").empty());
  solo.pass(std::chrono::seconds(30));
  CHECK(solo.answer().empty());
  SUBCASE("the bridge gets no second address if the owner hands it over") {
    CHECK(solo.hear(given(solo.ring(), kOther, single("10.32.0.200"), kSelf)).empty());
    CHECK(solo.answer() == "10.32.0.200/24");
  }
  SUBCASE("a refusal ends the wait") {
    solo.deny(single("10.32.0.200"));
    CHECK(solo.allocate("a") == "10.32.0.1/24");
  }
  SUBCASE("the wait ends when the owner goes offline") {
    solo.reachable = {};
    CHECK(solo.allocate("a") == "10.32.0.1/24");
  }
  SUBCASE("the wait ends after a minute") {
    solo.pass(std::chrono::seconds(31));
    CHECK(solo.answer() == "10.32.0.1/24");
  }
}

TEST_CASE("allocator: the claim of an address that is no gateway delays no allocation") {
  Solo solo({.init = kBoth});
  solo.reachable = {kOther};
  solo.ask(Claim{.owner = "_", .address = *Cidr::parse("10.32.0.200/24"), .in_use = true});
  CHECK(solo.allocate("a") == "10.32.0.1/24");
}

TEST_CASE("allocator: two seeds: both lists are named, and it goes on serving") {
  Solo self({.init = kAlone});
  self.allocate("a");
  Solo other({.init = "seed=7a:0:0:0:0:2", .name = kOther});
  std::string why = self.hear(other.ring());
  CHECK(why.find("7a:00:00:00:00:02") != std::string::npos);
  CHECK(why.find("7a:00:00:00:00:01") != std::string::npos);
  CHECK(why.find("weave reset") != std::string::npos);
  REQUIRE(self->status().seed_conflicts.size() == 1);
  SeedConflictStatus conflict = self->status().seed_conflicts.at(0);
  CHECK(conflict.holder == kOther);
  CHECK(conflict.theirs == std::vector<PeerName>{kOther});
  CHECK(conflict.ours == std::vector<PeerName>{kSelf});
  CHECK(conflict.nicknames.contains(kSelf));
  for (std::uint64_t n = 10; n < 50; ++n) {
    RingData ring = other.ring();
    ring.holder = PeerName::from_u48(0x7a0000000000ULL + n);
    CHECK_FALSE(self.hear(ring).empty());
  }
  CHECK(self->status().seed_conflicts.size() == 16);
  CHECK(self.allocate("b") == "10.32.0.2/24");
  CHECK(self.ring().seeds == std::vector<PeerName>{kSelf});
  RingData mended = self.ring();
  mended.holder = PeerName::from_u48(0x7a0000000031ULL);
  CHECK(self.hear(mended).empty());
  CHECK(self->status().seed_conflicts.size() == 15);
}
