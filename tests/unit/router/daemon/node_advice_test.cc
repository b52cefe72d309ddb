// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/node_advice.h"

#include <doctest/doctest.h>

#include "base/ident.h"
#include "gossip/intro.h"
#include "gossip/trust_exchange.h"
#include "router/daemon/status/degraded.h"
#include "tests/unit/router/daemon/fake_control.h"

namespace weft::daemon::node_advice_test {

TEST_CASE("node advice: no condition on a node advises what only a standalone host can do") {
  fake::FakeControl control;
  Snapshot& s = control.seen;
  const Cidr address = *Cidr::parse("10.32.0.1/12");
  s.on_node = true;
  s.ipam.emplace();
  s.ipam->paxos = {.elector = true, .known_nodes = 1, .quorum = 2};
  s.ipam->seed_conflicts = {{.holder = PeerName::from_u48(2), .heard = s.now}};
  s.ipam->strays = {{.ident = std::string(kExposeIdent), .address = address, .denied = true},
                    {.ident = "c1", .address = address},
                    {.ident = "10.32.0.1", .address = address}};
  s.capture.lost = "vethwe-tap";
  SUBCASE("another host has its name") {
    s.mesh.name_collision = gossip::kNameTaken;
  }
  SUBCASE("two hosts collide") {
    s.mesh.name_collision = gossip::kCollisionCure;
  }
  SUBCASE("it has yielded") {
    s.mesh.yielded = true;
  }
  const Conditions conditions = diagnose(s);
  CHECK(conditions.size() == 7);
  CHECK(conditions.front().text.find(kResetNode) != std::string::npos);
  for (const Condition& condition : conditions) {
    for (const char* words : {"weave reset", "weave join", "weave hide", "weave setup", "Docker",
                              "restart ", "launch", "weaver.conf", "--ipalloc-init"}) {
      CHECK_MESSAGE(condition.text.find(words) == std::string::npos, condition.text);
    }
  }
}

}  // namespace weft::daemon::node_advice_test
