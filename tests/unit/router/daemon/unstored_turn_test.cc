// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/unstored_turn.h"

#include <doctest/doctest.h>

#include "ipam-crdt/gossip_state_wire.h"
#include "ipam-crdt/ring_wire.h"

namespace unstored_turn_test {

using namespace weft;
using namespace weft::daemon;

namespace {

const PeerName kUs = PeerName::from_u48(2);
const PeerName kOther = PeerName::from_u48(4);
const Cidr kRange = *Cidr::parse("10.32.0.0/24");

Ipv4Addr at(const char* text) {
  return *Ipv4Addr::parse(text);
}

// The range, with its upper half given to `upper`.
Bytes ring(PeerName upper) {
  ipam::Ring ring(kRange.range(), kUs);
  ring.claim_for_peers({kUs});
  if (upper != kUs) ring.grant({at("10.32.0.128"), at("10.32.1.0")}, upper);
  return ipam::write_ring(ring.data());
}

StoredState stored() {
  StoredState state;
  state.allocator.ring = ring(kUs);
  state.allocator.owned["old"] = {*Cidr::parse("10.32.0.1/24")};
  return state;
}

peer::PeerEffects turn(Bytes stored_ring) {
  peer::PeerEffects out;
  out.store.emplace_back(ipam::effect::StoreRing{std::move(stored_ring)});
  out.mesh.emplace_back(gossip::Send{gossip::LinkId{7}, Bytes(3)});
  out.mesh.emplace_back(gossip::RoutesChanged{});
  out.mesh.emplace_back(gossip::Send{gossip::LinkId{7}, Bytes(4)});
  return out;
}

}  // namespace

TEST_CASE("unstored turn: allocations and claims bring an address, unless it is in use already") {
  const Cidr address = *Cidr::parse("10.32.0.3/24");
  const auto asked = address_request(ipam::Allocate{.owner = "c1", .subnet = kRange});
  REQUIRE(asked);
  CHECK(asked->holder == "c1");
  CHECK_FALSE(asked->address);
  const auto claimed = address_request(ipam::Claim{.owner = "c1", .address = address});
  REQUIRE(claimed);
  CHECK(claimed->address == at("10.32.0.3"));
  CHECK_FALSE(
      address_request(ipam::Claim{.owner = "c1", .address = address, .no_error_on_unknown = true}));
  CHECK_FALSE(address_request(ipam::Release{.owner = "c1"}));
}

TEST_CASE("unstored turn: new addresses are refused and taken back, old ones answered") {
  peer::PeerEffects effects = turn(ring(kUs));
  effects.replies = {{{1}, ipam::effect::Allocated{*Cidr::parse("10.32.0.1/24")}},
                     {{2}, ipam::effect::Allocated{*Cidr::parse("10.32.0.2/24")}},
                     {{3}, ipam::effect::Done{}},
                     {{4}, ipam::effect::Done{}},
                     {{5}, ipam::effect::Refused{"taken"}}};
  const Withheld withheld = withhold(stored(), kUs,
                                     {{{1}, {.holder = "old", .address = {}}},
                                      {{2}, {.holder = "new", .address = {}}},
                                      {{3}, {.holder = "claims", .address = at("10.32.0.3")}},
                                      {{5}, {.holder = "late", .address = at("10.32.0.1")}}},
                                     "the disk is full", effects);
  CHECK(std::holds_alternative<ipam::effect::Allocated>(effects.replies[0].outcome));
  for (const std::size_t refused : {std::size_t{1}, std::size_t{2}}) {
    const auto* outcome = std::get_if<ipam::effect::Refused>(&effects.replies[refused].outcome);
    REQUIRE(outcome != nullptr);
    CHECK(outcome->reason == "the disk is full");
  }
  CHECK(std::holds_alternative<ipam::effect::Done>(effects.replies[3].outcome));
  CHECK(std::get<ipam::effect::Refused>(effects.replies[4].outcome).reason == "taken");
  REQUIRE(withheld.taken_back.size() == 2);
  CHECK(withheld.taken_back[0].holder == "new");
  CHECK(withheld.taken_back[1].address == at("10.32.0.3"));
}

TEST_CASE("unstored turn: messages leave unless they may tell of a donation or a promise") {
  peer::PeerEffects harmless = turn(ring(kUs));
  CHECK(withhold(stored(), kUs, {}, "", harmless).unsaid.empty());
  CHECK(harmless.mesh.size() == 3);
  peer::PeerEffects donation = turn(ring(kOther));
  CHECK(withhold(stored(), kUs, {}, "", donation).unsaid == std::vector{gossip::LinkId{7}});
  CHECK(donation.mesh.size() == 1);
  const ipam::PaxosState votes{{ipam::NodeId{kUs, {1}}, ipam::NodeClaims{}}};
  peer::PeerEffects promise = turn(ipam::write_state({.nicknames = {}, .paxos = &votes}));
  CHECK(withhold(StoredState{}, kUs, {}, "", promise).unsaid.size() == 1);
}

TEST_CASE(
    "unstored turn: if the file cannot be read, no ring is told, and nobody loses an address") {
  peer::PeerEffects effects = turn(ring(kUs));
  effects.replies = {{{1}, ipam::effect::Allocated{*Cidr::parse("10.32.0.1/24")}}};
  const Withheld withheld =
      withhold(std::nullopt, kUs, {{{1}, {.holder = "old", .address = {}}}}, "unreadable", effects);
  CHECK(withheld.unsaid == std::vector{gossip::LinkId{7}});
  CHECK(effects.mesh.size() == 1);
  CHECK(std::holds_alternative<ipam::effect::Refused>(effects.replies[0].outcome));
  CHECK(withheld.taken_back.empty());
}

TEST_CASE("unstored turn: who gives all addresses away is told that it failed, and keeps them") {
  peer::PeerEffects effects = turn(ring(kOther));
  effects.departure = ipam::RequestId{4};
  effects.replies = {{{3}, ipam::effect::Done{}}, {{4}, ipam::effect::Done{}}};
  CHECK(withhold(stored(), kUs, {}, "", effects).departure);
  CHECK(std::holds_alternative<ipam::effect::Done>(effects.replies[0].outcome));
  CHECK(std::get<ipam::effect::Refused>(effects.replies[1].outcome).unstored);
}

}  // namespace unstored_turn_test
