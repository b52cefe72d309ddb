// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "base/text.h"
#include "router/daemon/status/degraded.h"

namespace weft::daemon::fixed_limits_test {

TEST_CASE("fixed limits: a limit that is reached gets a condition that names it") {
  Snapshot snapshot;
  const auto says = [&](Severity severity, std::string_view words) {
    return join(texts_of(diagnose(snapshot), severity), "\n").contains(words);
  };
  CHECK_FALSE(says(Severity::advice, "limit"));
  snapshot.mac_table_full = snapshot.pod_announcements_full = true;
  CHECK(says(Severity::advice, "limit of 114688 MAC addresses"));
  CHECK(says(Severity::advice, "limit of 4096 announced pods"));
  snapshot.ipam.emplace().paxos = {.elector = true, .quorum = 501};
  CHECK(says(Severity::problem, "start the other peers"));
  snapshot.ipam->paxos->quorum = 701;
  CHECK(says(Severity::problem, "about 1,340 hosts"));
}

}  // namespace weft::daemon::fixed_limits_test
