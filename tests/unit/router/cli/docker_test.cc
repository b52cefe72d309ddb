// SPDX-License-Identifier: Apache-2.0
// What Docker's configuration becomes, and what scripts for Weave's proxy get.
#include "fake_api.h"
#include "router/cli/setup/docker_config.h"

using namespace weft;
using namespace weft::cli;

namespace {

using Texts = std::vector<std::string>;

config::JsonText text_of(std::string_view bytes) {
  return *config::JsonText::parse(bytes);
}

const DefaultBridge kBridge{.name = "weave", .block = *Cidr::parse("10.40.1.0/24"), .mtu = 1410};
const DnsRequest kRequest{
    .servers = {"10.40.0.1", "192.0.2.1"}, .domain = "weave.local", .host = {}};

nlohmann::json with_dns(std::string_view before, const DnsRequest& request = kRequest,
                        DockerDns added = {}) {
  auto config = text_of(before);
  CHECK(add_dns(config, request, added, {}).has_value());
  return config.values();
}

}  // namespace

TEST_CASE("docker config: dns: ours comes first, and the host's own only into an empty list") {
  CHECK(with_dns("{}")["dns"].get<Texts>() == kRequest.servers);
  CHECK(with_dns(R"({"dns": []})")["dns"].get<Texts>() == kRequest.servers);
  for (const char* chosen : {R"({"dns": ["8.8.8.8"]})", R"({"dns": ["8.8.8.8", "10.40.0.1"]})"})
    CHECK(with_dns(chosen)["dns"].get<Texts>() == Texts{"10.40.0.1", "8.8.8.8"});
}

TEST_CASE("docker config: dns: another setup replaces the fallback servers of the one before") {
  const DockerDns earlier{.servers = {"10.40.0.1", "192.0.2.9"}, .search = {}, .options = {}};
  CHECK(with_dns(R"({"dns": ["10.40.0.1", "192.0.2.9"]})", kRequest, earlier)["dns"].get<Texts>() ==
        kRequest.servers);
}

TEST_CASE("docker config: dns: with ndots, the mesh's domain follows the search domains") {
  DnsRequest request = kRequest;
  request.host = {.domains = {"corp.test"}, .options = {"ndots:2"}};
  CHECK(with_dns("{}", request)["dns-search"].get<Texts>() == Texts{"corp.test", "weave.local"});
  CHECK(with_dns(R"({"dns-search": ["a.test"]})", request)["dns-search"].get<Texts>() ==
        Texts{"a.test", "weave.local"});
  CHECK_FALSE(with_dns(R"({"dns-opts": ["rotate"]})", request).contains("dns-search"));
}

TEST_CASE("docker config: dns: without ndots, the host's resolver options are pinned") {
  CHECK(with_dns("{}") ==
        nlohmann::json{{"dns", kRequest.servers}, {"dns-opts", Texts{"attempts:2"}}});
  DnsRequest request = kRequest;
  request.host.options = {"edns0"};
  const DockerDns earlier{.servers = {}, .search = {}, .options = {"attempts:2"}};
  const std::string pinned = R"({"dns-opts": ["attempts:2"]})";
  CHECK(with_dns(pinned, request, earlier)["dns-opts"].get<Texts>() == Texts{"edns0"});
  CHECK(with_dns(pinned, request)["dns-opts"].get<Texts>() == Texts{"attempts:2"});  // the user's
  request.host.options = {"ndots:2"};
  const auto again = with_dns(pinned, request, earlier);
  CHECK_FALSE(again.contains("dns-opts"));
  CHECK(again.contains("dns-search"));
}

TEST_CASE("docker config: all that is added can be taken out again") {
  for (const std::string before :
       {"{\n  \"a\": 1\n}\n", R"({"dns": ["8.8.8.8"]})", R"({"mtu": 1300})"}) {
    auto config = text_of(before);
    DockerDns added;
    DnsRequest request = kRequest;
    if (before.starts_with("{\n")) request.host.options = {"ndots:2"};
    CHECK(add_dns(config, request, added, {}).has_value());
    CHECK(add_bridge(config, kBridge, {"/usr/sbin/dockerd", "-H", "fd://"}).has_value());
    CHECK(config.values()["fixed-cidr"] == "10.40.1.0/24");
    const std::string once = config.bytes();
    CHECK(add_bridge(config, kBridge, {}).has_value());
    CHECK(config.bytes() == once);
    CHECK(fixed_block(config.values(), "weave") == "10.40.1.0/24");
    take_out(config, added, "weave", kBridge.mtu);
    CHECK(config.bytes() == before);
  }
}

TEST_CASE("docker config: what Docker would refuse at its next start is refused now") {
  auto config = text_of("{}");
  DockerDns added;
  CHECK(has(failure_of(add_dns(config, kRequest, added, {"dockerd", "--dns=8.8.8.8"})), "--dns"));
  CHECK(has(failure_of(add_bridge(config, kBridge, {"dockerd", "-b", "br0"})), "-b"));
  CHECK(has(failure_of(add_bridge(config, kBridge, {"dockerd", "--mtu", "1400"})), "--mtu"));
  CHECK(config.bytes() == "{}");
  auto wrong = text_of(R"({"dns": "8.8.8.8", "bip": "10.9.0.1/24"})");
  CHECK(has(failure_of(add_dns(wrong, kRequest, added, {})), "list"));
  CHECK(has(failure_of(add_bridge(wrong, kBridge, {})), "\"bip\""));
  auto routed = text_of(R"({"default-gateway": "172.17.0.9"})");
  CHECK(has(failure_of(add_bridge(routed, kBridge, {})), "default-gateway"));
  auto large = text_of(R"({"mtu": 9000})");
  CHECK(has(failure_of(add_bridge(large, kBridge, {})), "\"mtu\""));
  auto small = text_of(R"({"mtu": 1300})");
  CHECK(add_bridge(small, kBridge, {}).has_value());
  CHECK(small.values()["mtu"] == 1300);
  small.remove("mtu");
  CHECK(add_bridge(small, kBridge, {}).has_value());
  CHECK(small.values().value("mtu", 0) == kBridge.mtu);
}

TEST_CASE("docker config: network: newer Docker is told to let others' packets in") {
  const DockerNetwork network{.bridge = "weave",
                              .subnet = "10.32.0.0/12",
                              .block = "10.40.1.0/24",
                              .gateway = "10.40.0.1",
                              .mtu = 1410};
  const auto old = network_request(network, "1.47");
  CHECK(old["IPAM"]["Config"][0]["IPRange"] == "10.40.1.0/24");
  CHECK(old["Options"].size() == 2);
  CHECK(network_request(network, "1.41") == old);
  for (const char* version : {"1.48", "1.52"}) {
    CHECK(network_request(network,
                          version)["Options"]["com.docker.network.bridge.gateway_mode_ipv4"] ==
          "nat-unprotected");
  }
}

TEST_CASE("cli env, config: scripts for Weave's proxy go on, with Docker itself") {
  const FakeApi api;
  for (const char* host : {"unix:///var/run/weave/weave.sock", "tcp://127.0.0.1:12375"}) {
    const Ran ran = api.run({"env"}, {{"DOCKER_HOST", host}});
    CHECK(ran.code == 0);
    CHECK(ran.out == "unset DOCKER_HOST\n");
    CHECK(has(ran.err, "weave setup docker"));
  }
  CHECK(api.run({"env"}, {{"DOCKER_HOST", "ssh://host"}}).out.empty());
  CHECK(api.run({"env", "--restore"}).code == 0);
  const Ran config = api.run({"config"});
  CHECK(config.code == 0);
  CHECK(config.out.empty());
  CHECK(has(config.err, "--network weave"));
}

TEST_CASE("cli setup: options of docker need the word") {
  FakeApi api;
  CHECK(api.run({"setup", "--default"}).code == 2);
  CHECK(api.run({"setup", "docker", "--size", "30"}).code == 2);
  CHECK(api.requests().empty());
  // A weaver without addresses, or an older one.
  const Ran old = api.run({"setup", "docker"});
  CHECK(old.code == 1);
  CHECK(has(old.err, "--ipalloc-range"));
}
