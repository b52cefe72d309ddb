// SPDX-License-Identifier: Apache-2.0
#include "router/health/reachability.h"

#include <doctest/doctest.h>

namespace weft::health::reachability_test {

TEST_CASE("reachability: traffic arrives only over a first hop that answers, and with keys") {
  using enum Reachability::Path;
  constexpr PeerName kUs = PeerName::from_u48(1), kHub = PeerName::from_u48(2),
                     kFar = PeerName::from_u48(3);
  struct Row {
    PathFacts facts;
    Reachability expected;
    bool arrives = false;
  };
  const std::map<PeerName, PeerName> own{{kFar, kFar}}, relayed{{kFar, kHub}};
  for (const Row& row : {Row{{kFar}, {self}, true}, Row{{kUs}, {no_route}},
                         Row{{kUs, own}, {connection}, true}, Row{{kUs, own, {kFar}}, {silent}},
                         Row{{kUs, {}, {kFar}}, {silent}}, Row{{kUs, relayed}, {relay, kHub}, true},
                         Row{{kUs, relayed, {kFar}}, {relay, kHub, true}, true},
                         Row{{kUs, relayed, {kHub}}, {silent, kHub}},
                         Row{{kUs, {}, {}, {}, {}, {kFar}}, {connecting}},
                         Row{{kUs, relayed, {}, {}, {}, {kFar}}, {relay, kHub}, true},
                         Row{{kUs, relayed, {}, {}, {kFar}}, {keys_missing, kHub}},
                         Row{{kUs, relayed, {kHub}, {kFar}}, {direct, kHub}, true},
                         Row{{kUs, {}, {}, {kFar}}, {direct}, true}}) {
    CHECK(row.facts.of(kFar) == row.expected);
    CHECK(row.expected.carries_traffic() == row.arrives);
  }
}

}  // namespace weft::health::reachability_test
