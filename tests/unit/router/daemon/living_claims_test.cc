// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/living_claims.h"

#include <map>

#include <doctest/doctest.h>

#include "base/rng.h"

namespace living_claims_test {

using namespace weft;
using namespace weft::daemon;

namespace {

Cidr address(std::uint32_t n) {
  return *Cidr::make(Ipv4Addr{0x0a200000 + n}, 24);
}

linux_net::AddressesInUse on_interfaces(const std::set<std::uint32_t>& numbers) {
  linux_net::AddressesInUse out;
  for (const std::uint32_t n : numbers)
    out.addresses.push_back({.address = address(n), .netns = "/c", .plugged = true});
  return out;
}

ipam::OwnedMap claimed(const std::set<std::uint32_t>& numbers) {
  ipam::OwnedMap out{{"container", {address(200)}}, {"weave:expose", {address(201)}}};
  for (const std::uint32_t n : numbers)
    out[address(n).addr().text()] = {address(n)};
  return out;
}

}  // namespace

TEST_CASE("living claims: released at the second look without the interface") {
  LivingClaims claims;
  CHECK(LivingClaims::any(claimed({5})));
  CHECK_FALSE(LivingClaims::any(claimed({})));
  CHECK(claims.on_look(claimed({5}), on_interfaces({5})).empty());
  CHECK(claims.on_look(claimed({5}), on_interfaces({})).empty());
  CHECK(claims.on_look(claimed({5}), on_interfaces({})) == std::vector{address(5).addr()});
  CHECK(claims.on_look(claimed({}), on_interfaces({})).empty());
  CHECK(claims.seen().empty());
}

TEST_CASE("living claims: what no interface here ever had is a client's affair") {
  LivingClaims claims;
  for (int look = 0; look < 4; ++look)
    CHECK(claims.on_look(claimed({5}), on_interfaces({6})).empty());
}

TEST_CASE("living claims: found, but gone before the claim was granted or looked at: released") {
  LivingClaims claims;
  claims.found(address(5).addr());
  CHECK(claims.on_look(claimed({}), on_interfaces({})).empty());
  CHECK(claims.on_look(claimed({5}), on_interfaces({})).empty());
  CHECK(claims.on_look(claimed({5}), on_interfaces({})).size() == 1);
}

TEST_CASE("living claims: nothing is released while an interface is unseen, or bare for a moment") {
  LivingClaims claims({address(5).addr()});
  linux_net::AddressesInUse unseen;
  SUBCASE("unseen") {
    unseen.ports_unseen = 1;
  }
  SUBCASE("bare") {
    unseen.bare = 1;
  }
  for (int look = 0; look < 4; ++look)
    CHECK(claims.on_look(claimed({5}), unseen).empty());
  CHECK(claims.on_look(claimed({5}), on_interfaces({})).empty());
  CHECK(claims.on_look(claimed({5}), on_interfaces({})).size() == 1);
}

// Containers come, go and lose their address for a moment; weaver restarts with what it stored.
TEST_CASE("living claims: played at random: no address in use is released, and all others are") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    SeededRng rng(seed);
    std::set<std::uint32_t> living;
    std::set<std::uint32_t> held;
    std::set<std::uint32_t> bare;  // their interfaces are there, without the address
    std::optional<LivingClaims> claims(std::in_place);
    const auto look = [&] {
      std::set<std::uint32_t> shown = living;
      for (const std::uint32_t n : bare)
        shown.erase(n);
      auto in_use = on_interfaces(shown);
      in_use.bare = bare.size();
      for (const Ipv4Addr addr : claims->on_look(claimed(held), in_use)) {
        const std::uint32_t n = addr.value - 0x0a200000;
        CHECK_FALSE(living.contains(n));
        held.erase(n);
      }
    };
    for (int step = 0; step < 60; ++step) {
      const auto n = static_cast<std::uint32_t>(rng.below(10));
      switch (rng.below(5)) {
        case 0:
          living.insert(n);
          held.insert(n);
          look();  // as at a start, when it is claimed
          break;
        case 1:
          living.erase(n);
          bare.erase(n);
          break;
        case 2:
          if (living.contains(n) && !bare.erase(n)) bare.insert(n);
          break;
        case 3:
          claims.emplace(std::set<Ipv4Addr>(claims->seen()));
          break;
        default:
          look();
      }
    }
    living.clear();
    bare.clear();
    look();
    look();
    look();
    CHECK(held.empty());
  }
}

}  // namespace living_claims_test
