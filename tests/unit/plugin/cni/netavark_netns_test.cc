// SPDX-License-Identifier: Apache-2.0
// Podman's containers against the kernel: connected, published and disconnected.
#include "netavark_calls.h"
#include "world.h"

using namespace weft;
using namespace weft::cni;

namespace {

constexpr const char* kPortmapScript =
    R"([ "$CNI_COMMAND" != ADD ] || echo '{"cniVersion": "0.4.0", "ips": []}')";

std::string published_container() {
  return changed(kRecordedContainer, {{"/port_mappings", kRecordedPort}});
}

}  // namespace

TEST_CASE("netavark: setup and teardown: an interface with its ports comes, and all of it goes") {
  if (!can_make_namespaces()) return;
  World world;
  world.give_bridge("10.32.0.200/12");
  world.write_plugin("portmap", kPortmapScript);
  FakeDaemon daemon(world.socket());
  const std::string input = published_container();
  for (int repeat = 0; repeat < 2; ++repeat) {
    const Reply reply = run_driver(world, {"setup", world.pod_ns.path()}, input);
    REQUIRE_MESSAGE(reply.exit_code == 0, reply.out);
    const auto subnet = parse_reply(reply)["interfaces"]["eth0"]["subnets"][0];
    CHECK(subnet["ipnet"] == "10.32.0.1/12");
    CHECK(subnet["gateway"] == "10.32.0.200");
    CHECK(world.pod_has("eth0"));
  }
  const auto asked = nlohmann::json::parse(world.read("portmap.stdin"));
  CHECK(asked["runtimeConfig"]["portMappings"][0]["hostPort"] == 8080);
  CHECK(asked["prevResult"]["ips"][0]["address"] == "10.32.0.1/12");
  for (int repeat = 0; repeat < 2; ++repeat) {
    const Reply reply = run_driver(world, {"teardown", world.pod_ns.path()}, input);
    CHECK_MESSAGE(reply.exit_code == 0, reply.out);
  }
  CHECK(world.read("portmap.calls") == "ADD\nADD\nDEL\nDEL\n");
  CHECK(world.traces().empty());
  CHECK_FALSE(
      daemon.held().contains("342d14a134ad0a766f6923e072aca7436f40b42a8a6fe14840713d0f181df"
                             "0b5"));
}

TEST_CASE("netavark: setup: ports that cannot be published leave no container connected") {
  if (!can_make_namespaces()) return;
  World world;
  world.give_bridge("10.32.0.200/12");
  world.write_plugin("portmap", R"(echo '{"code": 7, "msg": "no iptables"}'; exit 1)");
  FakeDaemon daemon(world.socket());
  const Reply reply = run_driver(world, {"setup", world.pod_ns.path()}, published_container());
  CHECK(error_of(reply).find("CNI plugin portmap: no iptables") != std::string::npos);
  CHECK(world.traces().empty());
}

TEST_CASE("netavark: setup: an internal network has no way out") {
  if (!can_make_namespaces()) return;
  World world;
  world.give_bridge("10.32.0.200/12");
  FakeDaemon daemon(world.socket());
  const Reply reply = run_driver(world, {"setup", world.pod_ns.path()},
                                 changed(kRecordedContainer, {{"/network/internal", "true"}}));
  REQUIRE_MESSAGE(reply.exit_code == 0, reply.out);
  CHECK_FALSE(parse_reply(reply)["interfaces"]["eth0"]["subnets"][0].contains("gateway"));
  const auto routes = world.pod_routes();
  CHECK(std::none_of(routes.begin(), routes.end(), [](const auto& r) { return r.is_default(); }));
}
