// SPDX-License-Identifier: Apache-2.0
// What operators see of hosts without a connection: relayed, or by a direct path.
#include "router/daemon/status/paths_format.h"

#include <doctest/doctest.h>

#include "base/text.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/metrics.h"
#include "router/daemon/status/report_json.h"
#include "router/daemon/status/status_text.h"

namespace weft::daemon::paths_format_test {
namespace {

using namespace std::chrono_literals;

PeerName peer(std::uint64_t number) {
  return PeerName::from_u48(0x7a0000000000U + number);
}

// Host 2 is a neighbour; 3 and 4 are reached through it, 5 by a path that has outlived its relay.
Snapshot snapshot() {
  Snapshot seen;
  seen.now = TimePoint(1h);
  seen.mesh.encrypted = true;
  for (std::uint64_t number = 1; number <= 4; ++number)
    seen.mesh.peers.push_back({.name = peer(number), .nickname = "host" + std::to_string(number)});
  const dataplane::DirectPath path{.to = *Endpoint::parse("192.0.2.3:45000"),
                                   .mtu = 1410,
                                   .round_trip = 12500us,
                                   .since = seen.now - 90s};
  seen.relayed = {{.peer = peer(3), .by = peer(2), .direct = path},
                  {.peer = peer(4),
                   .by = peer(2),
                   .why_relayed = "its NAT sends from another port",
                   .retry = seen.now + 110s},
                  {.peer = peer(5), .direct = path}};
  seen.direct_paths = {.made = 3, .failed = 2, .lost = 1};
  return seen;
}

TEST_CASE("paths: text: the way to each host without a connection, and why not directly") {
  CHECK(status_paths(snapshot()) ==
        "7a:00:00:00:00:03(host3)              direct   192.0.2.3:45000  rtt=12.5ms mtu=1410 "
        "since=90s\n"
        "7a:00:00:00:00:04(host4)              relayed  by host2: its NAT sends from "
        "another port; next try in 110s\n"
        "7a:00:00:00:00:05()                   direct   192.0.2.3:45000  rtt=12.5ms mtu=1410 "
        "since=90s\n");
  CHECK(status_paths({}).empty());
}

TEST_CASE("paths: overview, report and metrics: relayed are those without a direct path") {
  const Snapshot seen = snapshot();
  const std::string text = status_overview(seen);
  CHECK(text.find("        Relayed: 1 peer, encrypted end to end\n") != text.npos);
  CHECK(text.find("         Direct: 2 peers via NAT traversal\n") != text.npos);
  CHECK(status_overview({}).find("Direct") == text.npos);

  const auto paths = report(seen).at("Router").at("Paths");
  REQUIRE(paths.size() == 3);
  CHECK(paths[0].at("Address") == "192.0.2.3:45000");
  CHECK(paths[0].at("RoundTripMs") == 12.5);
  CHECK(paths[1].at("Direct") == false);
  CHECK(paths[1].at("By") == peer(2).text());
  CHECK(paths[1].contains("NextTry"));
  CHECK(report(seen).at("Router").at("Relayed").size() == 3);
  CHECK_FALSE(report({}).at("Router").contains("Paths"));

  const std::string metrics = metrics_text(seen, {});
  for (const std::string_view line :
       {"weft_relayed_peers{readable=\"no\"} 1\n", "weft_direct_paths 2\n",
        "weft_direct_attempts_total{result=\"failed\"} 2\n", "weft_direct_lost_total 1\n"}) {
    CHECK(metrics.find(line) != metrics.npos);
  }
}

TEST_CASE("paths: the report's routes name the relay that frames take") {
  Snapshot seen = snapshot();
  seen.unicast_routes = {{peer(4), peer(9)}};
  CHECK(report(seen).at("Router").at("UnicastRoutes").at(0).at("Via") == peer(2).text());
}

TEST_CASE("paths: a relayed host is in doubt only if its own connection has worked before") {
  Snapshot seen = snapshot();
  seen.unicast_routes = {{peer(4), peer(2)}};
  seen.mesh.links = {{.link = gossip::LinkId{1},
                      .state = gossip::LinkState::pending,
                      .peer = peer(4),
                      .opened_at = seen.now}};
  CHECK_FALSE(path_facts(seen).of(peer(4)).doubtful);
  seen.mesh.links[0].opened_at.reset();
  CHECK(path_facts(seen).of(peer(4)).doubtful);
}

}  // namespace
}  // namespace weft::daemon::paths_format_test
