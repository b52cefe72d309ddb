// SPDX-License-Identifier: Apache-2.0
// Elections and grants in meshes of more than eight peers, where they differ from Weave's.
#include "tests/unit/ipam-crdt/allocator_harness.h"
#include "tests/unit/ipam-crdt/solo.h"

using namespace weft;
using namespace weft::ipam;
using namespace weft::ipam::test;

namespace {

constexpr std::size_t kLargeMesh = 9;

Solo& among(Solo& self, std::size_t peers) {
  for (std::size_t node = 1; node < peers; ++node)
    self.reachable.insert(name_of(node));
  return self;
}

NodeId node_id(std::size_t node) {
  return {.name = name_of(node), .uid = {7}};
}

std::uint64_t share_of(const Solo& self, PeerName peer) {
  return IntervalSet(ranges_of(self.ring(), peer)).size();
}

void check_one_ring(World& world, std::size_t nodes) {
  REQUIRE_FALSE(world.at(0).seeds().empty());
  for (std::size_t node = 0; node < nodes; ++node)
    CHECK(world.at(node).seeds() == world.at(0).seeds());
  CHECK(world.refusals() == 0);
}

}  // namespace

TEST_CASE("large mesh: election: one ring despite loss, crashes and peers that vote like Weave") {
  for (const std::size_t like_weave : {0U, 3U}) {
    for (const std::uint64_t seed : seeds(3)) {
      CAPTURE(like_weave);
      CAPTURE(seed);
      World world({.seed = seed,
                   .nodes = kLargeMesh,
                   .init = "consensus=9",
                   .like_weave = like_weave,
                   .loss_percent = 20,
                   .delay_max = milliseconds(500)});
      world.start_all();
      for (std::size_t node = 0; node < kLargeMesh; ++node)
        world.prime(node);
      for (int crashes = 0; crashes < 3; ++crashes) {
        world.run(milliseconds(world.rng().below(1500)));
        const std::size_t node = world.rng().below(kLargeMesh);
        world.crash(node);
        world.start(node);
        world.prime(node);
      }
      world.set_loss(0);
      world.run(seconds(10));
      check_one_ring(world, kLargeMesh);
    }
  }
}

TEST_CASE(
    "large mesh: election: a minority waits, and the peer that completes the quorum ends it") {
  World world({.nodes = kLargeMesh, .init = "consensus=9"});
  for (std::size_t node = 0; node < 4; ++node) {
    world.start(node);
    world.prime(node);
  }
  world.run(seconds(30));
  for (std::size_t node = 0; node < 4; ++node) {
    REQUIRE_FALSE(world.at(node).has_ring());
    CHECK(world.at(node).status().paxos->quorum == 5);
    CHECK(world.at(node).status().paxos->known_nodes == 4);
  }
  world.start(4);
  world.run(seconds(3));
  check_one_ring(world, 5);
}

TEST_CASE("large mesh: election: a proposer whose quorum is out of reach does not block others") {
  World world({.nodes = kLargeMesh, .init = "consensus=3", .init_of = {{1, "consensus=9"}}});
  world.start(0);
  world.start(1);
  world.prime(1);
  world.run(seconds(2));
  world.prime(0);
  world.run(seconds(60));
  check_one_ring(world, 2);
}

TEST_CASE("large mesh: election: a vote goes to the proposer alone, and is no new proposal") {
  Solo self({.init = "consensus=9"});
  const ProposalId proposal{.round = 1, .proposer = node_id(1)};
  among(self, kLargeMesh).hear(PaxosState{{node_id(1), {.promise = proposal}}});
  CHECK(self.said("update"));
  self.allocate("c");
  self.pass(seconds(4));
  CHECK_FALSE(self.said("broadcast"));
  self.pass(seconds(3));  // the proposer has fallen silent
  CHECK(self.said("broadcast"));
  CHECK(self.votes()->at(node_id(0)).promise.round == 2);
}

TEST_CASE("large mesh: election: accepted values are relayed only until they are outbid") {
  Solo self({.init = "consensus=9"});
  const ProposalId first{.round = 1, .proposer = node_id(1)};
  const NodeClaims accepted{
      .promise = first,
      .accepted = first,
      .accepted_value = {.value = std::make_shared<const std::vector<PeerName>>(1, kOther),
                         .origin = first}};
  among(self, kLargeMesh).hear(PaxosState{{node_id(2), accepted}});
  CHECK(self.votes()->contains(node_id(2)));
  self.hear(PaxosState{{node_id(3), {.promise = {.round = 2, .proposer = node_id(3)}}}});
  CHECK_FALSE(self.votes()->contains(node_id(2)));
  CHECK(self.votes()->at(node_id(0)).accepted == first);
}

TEST_CASE("large mesh: grants: half of an equal share, then as much as the peer has") {
  Solo self({.universe = "10.32.0.0/12"});
  const IpRange all = self->config().universe.range();
  among(self, 128).ask(all);
  CHECK(share_of(self, kOther) == 4096);
  self.ask(all);
  self.ask(all);
  CHECK(share_of(self, kOther) == 4 * 4096);
}

TEST_CASE("large mesh: grants: at least eight addresses of a small subnet, and one for a claim") {
  Solo self({.universe = "10.32.0.0/12"});
  among(self, 128).ask(Cidr::parse("10.33.0.0/24")->range());
  CHECK(share_of(self, kOther) == 8);
  self.ask(Cidr::parse("10.34.0.7/32")->range());
  CHECK(share_of(self, kOther) == 9);
}

TEST_CASE("large mesh: grants: a poor donor is asked only if the rich one stays unreachable") {
  Solo rich({.universe = "10.32.0.0/12", .init = "seed=7a:0:0:0:1:0", .name = name_of(255)});
  among(rich, 128).ask(rich->config().universe.range());
  Solo self({.universe = "10.32.0.0/12", .init = "observer"});
  among(self, 128).hear(rich.ring());
  self.allocate("c");
  CHECK_FALSE(self.said("ask"));
  self.pass(seconds(5));
  CHECK(self.said("ask"));
}

TEST_CASE("large mesh: grants: among eight peers a donor still gives half") {
  Solo self({.universe = "10.32.0.0/12"});
  among(self, 8).ask(self->config().universe.range());
  CHECK(share_of(self, kOther) == 1 << 19);
}
