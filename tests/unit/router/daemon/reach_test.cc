// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/reach.h"

#include <doctest/doctest.h>

namespace weft::daemon::reach_test {
namespace {

TEST_CASE("reach: an offline owner has its stored nickname, although the ring has none") {
  const PeerName peer = PeerName::from_u48(2);
  Snapshot s;
  s.ipam.emplace().entries = {{.token = {1}, .size = 4, .peer = peer, .free = 4}};
  s.hosts = {{.name = peer, .nickname = "h2"}};
  const std::vector<HostReach> hosts = reach(s);
  REQUIRE_FALSE(hosts.empty());
  CHECK(hosts.back().owns == 4);
  CHECK(hosts.back().nickname == "h2");
}

}  // namespace
}  // namespace weft::daemon::reach_test
