// SPDX-License-Identifier: Apache-2.0
// The shares of hosts that join by invitation.
#include <algorithm>

#include "tests/unit/ipam-crdt/solo.h"

namespace weft::ipam::test {

TEST_CASE("allocator: shares: an idle member asks until it has one") {
  Solo solo({.init = "seed=7a:0:0:0:0:2"});
  Solo donor({.init = "seed=7a:0:0:0:0:2", .name = kOther});
  const auto asks = [&] {
    CHECK(solo.hear(donor.ring()).empty());
    solo.quiet();
    solo.pass(std::chrono::seconds(6));
    return solo.said("ask 10.32.0.0-10.32.0.255");
  };
  solo.reachable = {kOther};
  CHECK_FALSE(asks());
  solo.wants_share = true;
  CHECK(asks());
  CHECK(solo->status().pending_allocates.empty());
  SUBCASE("which serves it while the donor is offline") {
    donor.ask(donor.ring().universe, kSelf);
    CHECK_FALSE(asks());
    solo.reachable.clear();
    CHECK(solo.allocate("a") == "10.32.0.128/24");
  }
  SUBCASE("or leaves") {
    CHECK(solo.ask(GiveAllAway{}) == "done");
    CHECK_FALSE(asks());
  }
  SUBCASE("or the range is nearly full") {
    for (int container = 0; container < 252; ++container)
      donor.allocate(std::to_string(container));
    CHECK_FALSE(asks());
  }
}

TEST_CASE("allocator: shares: one grows until a block fits") {
  Solo solo({.universe = "10.32.0.0/22", .init = "seed=7a:0:0:0:0:2"});
  Solo donor({.universe = "10.32.0.0/22", .init = "seed=7a:0:0:0:0:2", .name = kOther});
  for (std::uint64_t count = 1; count < 64; ++count)  // so that the first grant has 8 addresses
    donor.reachable.insert(PeerName::from_u48(kOther.value() + count));
  const auto ask_and_grant = [&](std::uint64_t size) {
    solo.ask(AwaitBlock{.size = size});
    while (solo.said("ask 10.32.0.0-10.32.3.255")) {
      solo.quiet();
      donor.ask(donor.ring().universe, kSelf);
      REQUIRE(solo.hear(donor.ring()).empty());
    }
    return solo.answer();
  };
  const auto share = [&] {
    return IntervalSet(ranges_of(solo.ring(), kSelf)).size();
  };
  solo.reachable = {kOther};
  SUBCASE("and no further") {
    for (int repeat = 0; repeat < 2; ++repeat) {
      CHECK(ask_and_grant(64) == "done");
      CHECK(share() == 128);
    }
  }
  SUBCASE("unless no peer has room") {
    CHECK(ask_and_grant(512).starts_with("refused"));
    CHECK(share() == 0);
  }
  SUBCASE("unless the range is fragmented") {
    for (std::uint32_t offset = 1; offset < 1024; offset += 64) {
      const std::string address = (donor.ring().universe.start + offset).text();
      REQUIRE(donor.claim(address, address + "/22") == "done");
    }
    for (int repeat = 0; repeat < 3; ++repeat)
      CHECK(ask_and_grant(64).starts_with("refused"));
    CHECK(share() < 5 * 64);
  }
}

TEST_CASE("allocator: shares: each silent donor is asked for a block only once") {
  Solo solo({.init = "seed=7a:0:0:0:0:2,7a:0:0:0:0:3"});
  solo.reachable = {kOther, PeerName::from_u48(kOther.value() + 1)};
  CHECK(solo.ask(AwaitBlock{.size = 16}).empty());
  solo.pass(std::chrono::seconds(11));
  CHECK(solo.answer().starts_with("refused"));
  CHECK(std::ranges::count(solo.said(), "ask 10.32.0.0-10.32.0.255") == 2);
}

TEST_CASE("allocator: shares: those of vanished ephemeral hosts shrink, after many with a block") {
  Solo hub({.universe = "172.30.0.0/16"});
  hub.allocate("bridge");
  for (std::uint64_t count = 0; count < 300; ++count) {
    const PeerName runner = PeerName::from_u48(kOther.value() + count);
    hub.ephemeral.insert(runner);
    hub.reachable = {runner};
    hub.ask(hub.ring().universe, runner);
    const auto share = ranges_of(hub.ring(), runner);
    REQUIRE(share.size() == 1);
    CHECK(share.front().size() >= (count < 74 ? 512 : 8));
  }
  CHECK(IntervalSet(ranges_of(hub.ring(), kSelf)).size_in(hub.ring().universe) > 4096);
}

TEST_CASE("allocator: shares: those of expired hosts are given out last") {
  Solo hub({.universe = "172.30.0.0/16"});
  hub.allocate("bridge");
  std::map<Ipv4Addr, std::uint64_t> last_given;
  for (std::uint64_t count = 0; count < 100; ++count) {
    const PeerName runner = PeerName::from_u48(kOther.value() + count);
    hub.reachable = hub.ephemeral = {runner};
    hub.ask(hub.ring().universe, runner);
    const Ipv4Addr start = ranges_of(hub.ring(), runner).at(0).start;
    if (last_given.contains(start)) CHECK(count - last_given.at(start) == 31);
    last_given[start] = count;
    hub.reachable.clear();
    hub.ask(TakeOver{.peer = runner.text()});
  }
  CHECK(last_given.size() == 31);
}

TEST_CASE("allocator: shares: the smallest one for Docker's block has no broadcast address") {
  Solo hub({.universe = "172.30.0.0/21"});
  hub.reachable = hub.ephemeral = {kOther};
  hub.ask(hub.ring().universe);
  CHECK(ranges_of(hub.ring(), kOther).at(0).text() == "172.30.2.0-172.30.3.255");
}

TEST_CASE("allocator: shares: an address is denied only by its present owner") {
  Solo hub({.name = kSelf});
  const Cidr kept = *Cidr::parse("10.32.0.9/24"), lost = *Cidr::parse("10.32.0.20/24");
  Solo guest({.init = "observer",
              .name = kOther,
              .disk = {.ring = {}, .owned = {{"kept", {kept}}, {"lost", {lost}}}}});
  guest.reachable = {kSelf};
  hub.ask(IpRange{kept.addr(), kept.addr() + 1});
  CHECK(guest.hear(hub.ring(), kSelf).empty());
  const IpRange range{lost.addr(), lost.addr() + 1};
  const PeerName third = PeerName::from_u48(kOther.value() + 1);
  guest.deny(range, third);
  CHECK(guest->denied().empty());
  guest.deny(range, kSelf);
  CHECK(guest->denied() == std::set{lost.addr()});
  SUBCASE("until it is granted") {
    hub.ask(range);
    CHECK(guest.hear(hub.ring(), kSelf).empty());
  }
  SUBCASE("until its owner changes") {
    hub.ask(range, third);
    CHECK(guest.hear(hub.ring(), kSelf).empty());
  }
  SUBCASE("until it is released, and not if it is then found on an interface") {
    CHECK(guest.release("lost").empty());
    guest.ask(Claim{.owner = "_", .address = lost, .in_use = true});
    guest.deny(range, kSelf);
    CHECK(guest->status().strays.size() == 1);
  }
  CHECK(guest->denied().empty());
}

TEST_CASE("allocator: shares: a waiting claim is sent at each route change until its answer") {
  Solo hub({.name = kSelf});
  Solo guest({.init = "observer",
              .name = kOther,
              .disk = {.ring = {}, .owned = {{"web", {*Cidr::parse("10.32.0.9/24")}}}}});
  guest.reachable.clear();
  CHECK(guest.hear(hub.ring(), kSelf).empty());
  guest.restart();
  Effects out;
  guest->on_routes_change({}, out);
  CHECK(out.empty());
  guest.reachable = {kSelf};
  for (int change = 0; change < 2; ++change)
    guest->on_routes_change({}, out);
  REQUIRE(out.size() == 2);
  CHECK(std::holds_alternative<effect::Unicast>(out.back()));
  guest.deny(hub.ring().universe, kSelf);
  for (int change = 0; change < 5; ++change)
    guest->on_routes_change({}, out);
  CHECK(out.size() <= 3);
}

TEST_CASE("allocator: shares: a reserved address is denied only within a runtime's block") {
  Solo hub({.name = kSelf});
  const Cidr floating = *Cidr::parse("10.32.0.9/32"), assigned = *Cidr::parse("10.32.0.20/32");
  Solo guest({.init = "observer",
              .name = kOther,
              .disk = {.ring = {}, .owned = {{kReservedOwner, {floating, assigned}}}}});
  guest->set_runtime_block(Cidr::parse("10.32.0.16/28")->range());
  guest.reachable = {kSelf};
  CHECK(guest.hear(hub.ring(), kSelf).empty());
  guest.deny(hub.ring().universe, kSelf);
  CHECK(guest->denied() == std::set{assigned.addr()});
}

TEST_CASE("allocator: shares: an ephemeral host does not get a removed host's addresses") {
  Solo hub({.universe = "10.32.0.0/12"});
  hub.reachable = {kOther};
  hub.ask(hub.ring().universe);
  const IntervalSet removed(ranges_of(hub.ring(), kOther));
  const PeerName third = PeerName::from_u48(kOther.value() + 1);
  hub.reachable = {third};
  SUBCASE("from a donor") {
    hub.ephemeral = {third};
    hub.ask(TakeOver{.peer = kOther.text()});
    REQUIRE(ranges_of(hub.ring(), kOther).empty());
    hub.ask(hub.ring().universe, third);
    CHECK_FALSE(removed.intersects(ranges_of(hub.ring(), third).at(0)));
  }
  SUBCASE("or by removing it") {
    hub.ephemeral = {kSelf};
    hub.ask(TakeOver{.peer = kOther.text()});
    CHECK(IntervalSet(ranges_of(hub.ring(), kOther)) == removed);
  }
}

}  // namespace weft::ipam::test
