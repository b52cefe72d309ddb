// SPDX-License-Identifier: Apache-2.0
// The map in the terminal.
#include "fake_api.h"
#include "router/cli/map_text.h"

using namespace weft::cli;

namespace {

constexpr const char* kMap = R"({"version":1,"self":"7a:01",
"hosts":[{"name":"7a:01","nickname":"h1","address":"10.99.0.1","reachable":true,"share":37.5,
  "containers":[{"id":"c1","names":["web"],"addresses":["10.32.0.5"]},{"id":"c2"}]},
 {"name":"7a:02","nickname":"h2","address":"10.99.0.2","reachable":true,"share":50},
 {"name":"7a:03","nickname":"h3","address":"10.99.0.3","reachable":true,"share":12.5},
 {"name":"7a:04","nickname":"","address":"","reachable":false,"share":0}],
"links":[{"from":"7a:01","to":"7a:02","state":"established","overlay":"swift","encrypted":true,
  "mtu":1410,"roundTripMs":0.21,"lostPercent":0,"bitsPerSecond":12400000,"why":""}],
"relayed":[{"to":"7a:03","by":"7a:02","readable":false,"why":"connection timed out"}],
"flows":[{"from":"web","fromAddress":"10.32.0.5","fromHost":"7a:01","to":"db",
  "toAddress":"10.40.0.3","toHost":"7a:02","port":5432,"state":"open","bitsPerSecond":12100000,
  "why":""},
 {"from":"10.40.0.3","fromAddress":"10.40.0.3","fromHost":"7a:02","to":"10.32.0.9",
  "toAddress":"10.32.0.9","toHost":"7a:01","port":80,"state":"refused","bitsPerSecond":0,
  "why":"isolated by shop/db"}],
"degraded":["7a:04 is unreachable"]})";

constexpr const char* kText = R"(problem: 7a:04 is unreachable
h1 10.99.0.1   2 containers, 37.5 % of addresses
  7a:04               unreachable
  h2      10.99.0.2   swift, encrypted   0.2 ms   0 % lost   12.4 Mbit/s
  h3      10.99.0.3   relayed by h2, encrypted: connection timed out

  web 10.32.0.5 -> db 10.40.0.3:5432 on h2   12.1 Mbit/s
  10.40.0.3 on h2 -> 10.32.0.9:80            refused: isolated by shop/db
)";

}  // namespace

TEST_CASE("cli map: text: what is wrong, how each host is reached, who talks to whom") {
  CHECK(map_text(kMap) == kText);
  CHECK_FALSE(map_text("{}"));
  CHECK_FALSE(map_text("rubbish"));
}

TEST_CASE("cli map: who is not root gets the rest, and is told so; json is weaver's own") {
  FakeApi api;
  api.on("GET /map.json", 200, kMap);
  const Ran ran = api.run({"map"});
  CHECK(ran.code == 0);
  CHECK(has(ran.out, "h2      10.99.0.2"));
  CHECK(has(ran.err, "only root"));
  CHECK(api.run({"map", "-o", "json"}).out == std::string(kMap) + "\n");
  api.on("GET /map.json", 200, "{}");
  CHECK(api.run({"map"}).code == 1);
}
