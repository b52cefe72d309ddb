// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "router/peer/peer.h"

namespace seed_conflict_test {

using namespace weft;
using namespace std::chrono_literals;

TEST_CASE("seed conflict: stands while the other peer answers, and is settled when it does not") {
  const TimePoint heard{1h};
  const PeerName theirs = PeerName::from_u48(2);
  const ipam::SeedConflictStatus conflict{.holder = theirs, .heard = heard};
  const gossip::LinkStatus refused{.peer = theirs, .error = "other seeds", .answered = true};
  const gossip::LinkStatus silent{.peer = theirs, .error = "dial: refused"};
  const gossip::LinkStatus renamed{.link = gossip::LinkId{1}, .peer = PeerName::from_u48(3)};
  for (const Duration later : {Duration(0), Duration(2min), Duration(9min)}) {
    CHECK_FALSE(peer::is_settled(conflict, {renamed, refused}, heard + later));
    CHECK(peer::is_settled(conflict, {silent}, heard + later));
  }
  CHECK(peer::is_settled(conflict, {renamed}, heard + 10s));
  // Whom we do not dial may come again after nine minutes.
  CHECK_FALSE(peer::is_settled(conflict, {renamed}, heard + 6min));
}

}  // namespace seed_conflict_test
