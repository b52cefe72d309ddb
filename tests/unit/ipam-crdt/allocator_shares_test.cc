// SPDX-License-Identifier: Apache-2.0
// The shares of hosts that join by invitation.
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

}  // namespace weft::ipam::test
