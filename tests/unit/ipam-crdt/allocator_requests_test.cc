// SPDX-License-Identifier: Apache-2.0
// What clients of one allocator are told: addresses, and the words of each refusal.
#include <map>

#include "tests/unit/ipam-crdt/solo.h"

using namespace weft;
using namespace weft::ipam;
using namespace weft::ipam::test;

TEST_CASE("allocator: allocate: the same holder gets the same address, another the next") {
  Solo solo({});
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  CHECK(solo.allocate("a") == "10.32.0.1/24");
  CHECK(solo.allocate("b") == "10.32.0.2/24");
  CHECK(solo.release("a").empty());
  solo.pass(std::chrono::seconds(30));
  CHECK(solo.allocate("c") == "10.32.0.1/24");
  CHECK(solo.allocate("c", "10.32.0.64/26") == "10.32.0.65/26");
  CHECK(held_in(solo->owned(), "c", *Cidr::parse("10.32.0.64/26")).size() == 1);
  CHECK(solo->status().active == 3);
}

TEST_CASE("allocator: allocate: a released address rests for 30 s while others are free") {
  Solo solo({.universe = "10.32.0.0/29"});  // six for hosts
  CHECK(solo.allocate("a") == "10.32.0.1/29");
  CHECK(solo.allocate("b") == "10.32.0.2/29");
  CHECK(solo.release("b").empty());
  solo.pass(std::chrono::seconds(1));
  CHECK(solo.release("a").empty());
  solo.pass(std::chrono::seconds(28));
  CHECK(solo.allocate("c") == "10.32.0.3/29");
  CHECK(solo.allocate("a") == "10.32.0.1/29");  // its last owner has it back
  CHECK(solo.release("a").empty());
  CHECK(solo.claim("e", "10.32.0.4/29") == "done");
  CHECK(solo.claim("f", "10.32.0.5/29") == "done");
  CHECK(solo.claim("g", "10.32.0.6/29") == "done");
  // None is left that does not rest: first the one that has rested longest.
  CHECK(solo.allocate("h") == "10.32.0.2/29");
  CHECK(solo.allocate("i") == "10.32.0.1/29");
  CHECK(solo.allocate("j").starts_with("refused: no free address"));
}

TEST_CASE("allocator: allocate: a subnet outside the range is refused with both named") {
  Solo solo({});
  const char* end = " out of bounds: 10.32.0.0/24";
  CHECK(solo.allocate("a", "10.33.0.0/24") == std::string("refused: range 10.33.0.0/24") + end);
  for (std::string subnet : {"255.255.255.0/24", "0.0.0.0/0", "128.0.0.0/1", "255.255.255.255/32"})
    CHECK(solo.allocate("a", subnet) == "refused: range " + subnet + end);
}

TEST_CASE("allocator: the end of the address space: subnets that reach it end no allocator") {
  Solo solo({});
  Cidr last = *Cidr::parse("255.255.255.255/32");
  CHECK(held_in(solo->owned(), "a", *Cidr::parse("255.255.255.0/24")).empty());
  CHECK(held_in(solo->owned(), "a", *Cidr::parse("0.0.0.0/0")).empty());
  CHECK(solo.claim("a", last.text()) == "done");
  solo.restart();
  CHECK(solo->owned().at("a") == std::vector<Cidr>{last});
  CHECK(solo.release("a", "255.255.255.255").empty());
  CHECK(solo->owned().empty());
  CHECK_FALSE(check_ranges(*Cidr::parse("255.0.0.0/8"), *Cidr::parse("255.0.0.0/8")).has_value());
  CHECK_FALSE(check_ranges(*Cidr::parse("0.0.0.0/0"), *Cidr::parse("10.0.0.0/8")).has_value());
  CHECK_FALSE(check_ranges(*Cidr::parse("10.0.0.0/8"), *Cidr::parse("0.0.0.0/0")).has_value());
  CHECK(check_ranges(*Cidr::parse("254.0.0.0/8"), *Cidr::parse("254.1.0.0/16")).has_value());
}

TEST_CASE("allocator: claim: another holder may have an address as soon as it is released") {
  Solo solo({});
  CHECK(solo.claim("weave:expose", "10.32.0.9/12") == "done");
  solo.release("weave:expose", "10.32.0.9");
  CHECK(solo.claim(kReservedOwner, "10.32.0.9/32") == "done");
}

TEST_CASE("allocator: claim: one holder each, and the words of every refusal") {
  Solo solo({});
  CHECK(solo.claim("a", "10.32.0.9/24") == "done");
  CHECK(solo.claim("a", "10.32.0.9/24") == "done");
  CHECK(solo.claim("_", "10.32.0.9/24") == "done");
  CHECK(solo.claim("b", "10.32.0.9/24") == "refused: address 10.32.0.9/24 is already owned by a");
  CHECK(solo.claim("_", "10.32.0.10/24") == "done");
  CHECK(solo.claim("b", "10.32.0.10/24") == "refused: address 10.32.0.10/24 already in use");
  CHECK(solo.claim("a", "192.168.0.1/24") == "done");
  CHECK(solo.claim("b", "192.168.0.1/24") == "refused: address 192.168.0.1/24 already in use by a");
  CHECK(solo->status().active == 2);
}

TEST_CASE("allocator: claim: no host can have the first or the last address of its subnet") {
  Solo solo({});
  for (std::string address : {"10.32.0.255/24", "10.32.0.63/26", "192.168.7.255/24"}) {
    CHECK(solo.claim("a", address) == "refused: address " + address +
                                          " is the last of its subnet, which is the "
                                          "broadcast address: choose another");
  }
  CHECK(solo.claim("a", "10.32.0.64/26") ==
        "refused: address 10.32.0.64/26 is the network address of its subnet, which no host can "
        "have: choose another");
  // Of a larger subnet they are addresses like others, and subnets of two have no such ones.
  CHECK(solo.claim("a", "10.32.0.63/24") == "done");
  CHECK(solo.claim("a", "10.32.0.64/31") == "done");
  CHECK(solo.claim("a", "10.32.0.66/32") == "done");
  // A container that lives has what it has, and whoever was given one keeps it.
  CHECK(solo.claim("_", "10.32.0.255/24", true) == "done");
  solo.config.disk.owned["old"] = {*Cidr::parse("10.32.0.127/25")};
  solo.restart();
  CHECK(solo.claim("old", "10.32.0.127/25") == "done");
}

TEST_CASE("allocator: claim: of an address of another peer that says no, or is away") {
  Solo solo({.init = kBoth});
  CHECK(solo.claim("a", "10.32.0.200/24").empty());
  for (int i = 0; i < 6; ++i)
    solo.pass(std::chrono::seconds(5));
  CHECK(solo.answer() ==
        "refused: address 10.32.0.200/24 is owned by other peer 7a:00:00:00:00:02 - it is not "
        "reachable");
  CHECK(solo.claim("a", "10.32.0.201/24", true) == "done");

  solo.reachable = {kOther};
  CHECK(solo.claim("b", "10.32.0.202/24").empty());
  CHECK(solo.said("ask 10.32.0.202-10.32.0.202"));
  IpRange asked = Cidr::parse("10.32.0.202/32")->range();
  solo.deny(asked, PeerName::from_u48(0x7a0000000009ULL));
  CHECK(solo.answer().empty());  // not its owner's word
  solo.deny(asked);
  CHECK(solo.answer() ==
        "refused: address 10.32.0.202/24 is owned by other peer 7a:00:00:00:00:02");
}

TEST_CASE("allocator: reserve: nobody is given a reserved address, also after a restart") {
  Solo solo({});
  CHECK(solo.claim(kReservedOwner, "10.32.0.1/32") == "done");
  CHECK(solo->status().reserved == std::vector<Cidr>{*Cidr::parse("10.32.0.1/32")});
  solo.restart();
  CHECK(solo.allocate("a") == "10.32.0.2/24");
  CHECK(solo.claim("b", "10.32.0.1/24") ==
        "refused: address 10.32.0.1/24 is already owned by weave:reserved");
  CHECK(solo.release(kReservedOwner, "10.32.0.1").empty());
  CHECK(solo.claim("b", "10.32.0.1/24") == "done");
}

TEST_CASE("allocator: release: what nobody holds is said so") {
  Solo solo({});
  CHECK(solo.release("a") == "Delete: no addresses for a");
  CHECK(solo.release("a", "10.32.0.1") == "Free: address 10.32.0.1 not found for a");
  solo.allocate("a");
  CHECK(solo.release("b", "10.32.0.1") == "Free: address 10.32.0.1 not found for b");
  CHECK(solo.release("a", "10.32.0.1").empty());
  CHECK(solo.release("a", "10.32.0.1") == "Free: address 10.32.0.1 not found for a");
}

TEST_CASE("allocator: release: what its holder waits for is cancelled with it") {
  Solo solo({.init = "consensus=3"});
  CHECK(solo.allocate("a").empty());
  CHECK(solo->status().pending_allocates.at(0).reason == "the ring");
  CHECK(solo.release("a").empty());
  CHECK(solo.answer() == "cancelled");
  CHECK(solo->status().pending_allocates.empty());
}

TEST_CASE("allocator: a full range: the answer comes at once and says who holds what") {
  Solo solo({.universe = "10.32.0.0/29", .init = kBoth});
  RingData ring = solo.ring();
  ring.entries.at(1).free = 0;
  ring.entries.at(1).version = 5;
  CHECK(solo.hear(ring).empty());
  for (const char* ident : {"a", "b", "c"})
    CHECK(Cidr::parse(solo.allocate(ident)).has_value());
  CHECK(solo.allocate("d") ==
        "refused: no free address in 10.32.0.0/29: 7a:00:00:00:00:01(me) holds 4 with none free, "
        "7a:00:00:00:00:02 holds 4 with none free");
  CHECK(solo->status().pending_allocates.empty());
}

TEST_CASE("allocator: a subnet is short from a refusal until one of its addresses is released") {
  Solo solo({});
  for (const char* ident : {"a", "b"})
    solo.allocate(ident, "10.32.0.8/30");
  solo.allocate("elsewhere");
  CHECK(solo->status().shortages.empty());
  CHECK(solo.allocate("c", "10.32.0.8/30").starts_with("refused: no free address"));
  CHECK(solo.release("elsewhere").empty());
  CHECK(solo->status().shortages.at(0).subnet == Cidr::parse("10.32.0.8/30"));
  CHECK(solo.release("a").empty());
  CHECK(solo->status().shortages.empty());
  CHECK(solo.allocate("c", "10.32.0.8/30") == "10.32.0.9/30");
  CHECK(solo->status().shortages.empty());
}

TEST_CASE("allocator: a shortage ends when another owner gains free addresses") {
  Solo solo({.universe = "10.32.0.0/29", .init = kBoth});
  const auto hear_free = [&](std::uint32_t free, std::uint32_t version) {
    RingData ring = solo.ring();
    ring.entries.at(1).free = free;
    ring.entries.at(1).version = version;
    CHECK(solo.hear(ring).empty());
  };
  hear_free(0, 5);
  for (const char* ident : {"a", "b", "c", "d"})
    solo.allocate(ident);
  CHECK(solo->status().shortages.size() == 1);
  hear_free(1, 6);
  CHECK(solo->status().shortages.empty());
}

TEST_CASE("allocator: only the latest shortages are remembered") {
  Solo solo({});
  for (int n = 0; n < 20; ++n) {
    const std::string subnet = "10.32.0." + std::to_string(4 * n) + "/30";
    for (const char* ident : {"a", "b", "c"})
      solo.allocate(ident, subnet);
    solo.pass(std::chrono::seconds(1));
  }
  const auto shortages = solo->status().shortages;
  REQUIRE(shortages.size() == 16);
  CHECK(shortages.front().subnet == Cidr::parse("10.32.0.16/30"));
}

TEST_CASE("allocator: space elsewhere: its owner is waited for a while, and then named") {
  Solo solo({.universe = "10.32.0.0/29", .init = kBoth});
  for (const char* ident : {"a", "b", "c"})
    solo.allocate(ident);
  CHECK(solo.allocate("d").empty());
  CHECK(solo->status().pending_allocates.at(0).reason == "7a:00:00:00:00:02 to be reachable");
  solo.pass(std::chrono::seconds(6));
  CHECK(solo.answer().starts_with("refused: no free address in 10.32.0.0/29: "));
  CHECK(solo.answer().ends_with("; if a peer is gone for good, 'weave rmpeer' reclaims its space"));

  solo.reachable = {kOther};
  CHECK(solo.allocate("d").empty());
  CHECK(solo->status().pending_allocates.at(0).reason == "7a:00:00:00:00:02 to give space");
  CHECK(solo.said("ask 10.32.0.0-10.32.0.7"));
  solo.deny(Cidr::parse("10.32.0.0/29")->range());
  CHECK(solo.answer().starts_with("refused: no free address in 10.32.0.0/29: "));
}

TEST_CASE("allocator: space elsewhere: owners that say nothing are asked in turn") {
  Solo solo({.init = "seed=7a:0:0:0:0:1,7a:0:0:0:0:2,7a:0:0:0:0:3"});
  solo.reachable = {kOther, PeerName::from_u48(0x7a0000000003ULL)};
  CHECK(solo.allocate("c", "10.32.0.128/25").empty());
  std::map<std::string, int> asked;
  for (int i = 0; i < 6; ++i) {
    ++asked[solo->status().pending_allocates.at(0).reason];
    solo.pass(std::chrono::seconds(5));
  }
  CHECK(asked["7a:00:00:00:00:02 to give space"] == 3);
  CHECK(asked["7a:00:00:00:00:03 to give space"] == 3);
}

TEST_CASE("allocator: observer: passes on the votes of others while they vote, and casts none") {
  Solo solo({.init = "observer"});
  CHECK_FALSE(solo.votes().has_value());  // by which electors know that somebody needs a ring
  const NodeId elector{.name = kOther, .uid = {3}};
  const ProposalId first{.round = 1, .proposer = elector};
  CHECK(solo.hear(PaxosState{{elector, {.promise = first}}}).empty());
  REQUIRE(solo.votes().has_value());
  CHECK(solo.votes()->size() == 1);
  CHECK(solo.votes()->contains(elector));
  CHECK(solo.allocate("a").empty());
  solo.pass(std::chrono::seconds(11));
  CHECK_FALSE(solo.votes().has_value());
}

TEST_CASE("allocator: shutting down: whoever waits or comes is cancelled") {
  Solo solo({.init = "consensus=3"});
  CHECK(solo.allocate("a").empty());
  Effects effects;
  solo->on_request(TimePoint(std::chrono::seconds(101)), {99}, GiveAllAway{}, effects);
  CHECK(effects.size() == 2);
  CHECK(solo.allocate("b") == "cancelled");
  CHECK(solo.claim("b", "10.32.0.1/24") == "cancelled");
}

TEST_CASE("allocator: departure: is refused while no owner would hear of it, and all goes on") {
  Solo solo({.init = kBoth});
  const std::string first = solo.allocate("a");
  CHECK(solo.ask(GiveAllAway{}).starts_with("refused: no other host that owns addresses"));
  CHECK_FALSE(solo->status().shut_down);
  CHECK(Cidr::parse(solo.allocate("b")).has_value());
  solo.reachable = {kOther};
  CHECK(solo.ask(GiveAllAway{}) == "done");
  CHECK(solo->range_owner(Cidr::parse(first)->addr()) == kOther);
}

TEST_CASE("allocator: departure: of the only owner needs nobody") {
  Solo solo({});
  solo.allocate("a");
  CHECK(solo.ask(GiveAllAway{}) == "done");
  CHECK(solo.allocate("b") == "cancelled");
}

TEST_CASE("allocator: departure: one that could not be stored is taken back") {
  Solo solo({.init = kBoth});
  solo.reachable = {kOther};
  const std::string address = solo.allocate("a");
  const RingData before = solo.ring();
  CHECK(solo.ask(GiveAllAway{}) == "done");
  REQUIRE(solo.ring().entries != before.entries);
  Effects effects;
  solo->keep_space(TimePoint(std::chrono::seconds(101)), effects);
  CHECK(solo.ring().entries == before.entries);
  CHECK(solo.allocate("a") == address);
  CHECK(Cidr::parse(solo.allocate("b")).has_value());
}
