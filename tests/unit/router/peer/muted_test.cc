// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "base/rng.h"
#include "router/peer/peer.h"

namespace muted_test {

using namespace weft;

TEST_CASE("peer: muted: what is nothing unless other peers hear of it is refused") {
  constexpr TimePoint kNow{std::chrono::hours(1)};
  const PeerName name = PeerName::from_u48(2);
  const Cidr range = *Cidr::parse("10.32.0.0/24");
  SeededRng rng(1);
  peer::Peer peer({.node = {.name = name, .nickname = "h", .uid = {3}},
                   .allocator = ipam::AllocatorConfig{.name = name,
                                                      .uid = {3},
                                                      .nickname = "h",
                                                      .universe = range,
                                                      .default_subnet = range,
                                                      .init = ipam::InitSeed{{name}},
                                                      .wall = {}}},
                  rng);
  peer::PeerEffects out;
  peer.start(kNow, {}, {}, out);
  peer.mute_ipam(kNow, true, out);
  for (const ipam::Request& request :
       {ipam::Request(ipam::GiveAllAway{}), ipam::Request(ipam::TakeOver{.peer = "dead"})}) {
    out.clear();
    peer.on_request(kNow, {1}, request, out);
    REQUIRE(out.replies.size() == 1);
    CHECK(std::get<ipam::effect::Refused>(out.replies[0].outcome).unstored);
    CHECK(out.store.empty());
    CHECK_FALSE(out.departure);
  }
  peer.mute_ipam(kNow, false, out);
  out.clear();
  peer.on_request(kNow, {2}, ipam::GiveAllAway{}, out);
  CHECK(std::holds_alternative<ipam::effect::Done>(out.replies.at(0).outcome));
  CHECK(out.departure == ipam::RequestId{2});
}

}  // namespace muted_test
