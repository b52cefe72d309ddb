// SPDX-License-Identifier: Apache-2.0
// What the status says when Docker and weaver disagree.
#include "router/daemon/docker/docker_findings.h"

#include <doctest/doctest.h>

#include "base/text.h"
#include "ipam-crdt/status.h"
#include "router/daemon/dns/compose_names.h"

namespace weft::daemon::docker_findings_test {
namespace {

DockerFacts healthy_docker() {
  DockerFacts facts;
  facts.bridge = "weave";
  facts.block = Cidr::parse("10.40.1.0/30");
  for (std::uint32_t i = 0; i < facts.block->size(); ++i) {
    facts.owned[std::string(ipam::kReservedOwner)].push_back(
        *Cidr::make({facts.block->first().value + i}, 12));
  }
  facts.exposed = {*Cidr::parse("10.40.0.1/12")};
  DockerNet network;
  network.name = network.bridge = "weave";
  network.block = facts.block;
  network.gateway = Ipv4Addr::parse("10.40.0.1");
  facts.docker.networks = {network};
  facts.server = "10.40.0.1";
  facts.settings.dns = facts.added_servers = {"10.40.0.1", "192.0.2.1"};
  facts.host_servers = {"192.0.2.1"};
  facts.domain = "weave.local";
  return facts;
}

bool has_one_with(const std::vector<std::string>& findings, std::string_view part) {
  INFO(join(findings, "; "));
  CHECK(findings.size() == 1);
  return !findings.empty() && findings.front().contains(part);
}

}  // namespace

TEST_CASE("docker: findings: none if both agree") {
  CHECK(docker_findings(healthy_docker()).empty());
}

TEST_CASE("docker: findings: each way to a duplicate address or a lost name is a problem") {
  DockerFacts facts = healthy_docker();
  std::string expected;
  SUBCASE("the network was pruned") {
    facts.docker.networks->clear();
    expected = "run: weave setup docker";
  }
  SUBCASE("live-restore has kept the old bridge") {
    facts.docker.networks->clear();
    facts.settings.default_bridge = true;
    expected = "live-restore";
  }
  SUBCASE("the block is another") {
    facts.docker.networks->front().block = Cidr::parse("10.40.2.0/24");
    expected = "10.40.2.0/24";
  }
  SUBCASE("a part of the block is not reserved") {
    facts.owned.begin()->second.pop_back();
    expected = "but 1 of them";
  }
  SUBCASE("the gateway is not ours") {
    facts.exposed.clear();
    expected = "gateway 10.40.0.1";
  }
  SUBCASE("a fixed address is not held") {
    facts.docker.containers["a"] = {
        .name = "db", .addresses = {*Ipv4Addr::parse("10.32.0.9")}, .names = {}};
    expected = "db (10.32.0.9)";
  }
  SUBCASE("ndots was set after setup") {
    facts.host_search.options = {"ndots:2"};
    expected = "ndots";
  }
  SUBCASE("a firewall drops queries") {
    facts.queries_dropped = true;
    expected = "port 53";
  }
  CHECK(has_one_with(texts_of(docker_findings(facts), Severity::problem), expected));
}

TEST_CASE("docker: findings: outdated fallback servers are advice") {
  DockerFacts facts = healthy_docker();
  facts.host_servers = {"192.0.2.2"};
  CHECK(texts_of(docker_findings(facts), Severity::problem).empty());
  CHECK(has_one_with(texts_of(docker_findings(facts), Severity::advice), "no longer uses"));
}

TEST_CASE("docker: findings: resolver options that the host got after setup are advice") {
  DockerFacts facts = healthy_docker();
  facts.added_options = facts.settings.options = {"attempts:2"};
  CHECK(texts_of(docker_findings(facts), Severity::advice).empty());
  facts.host_search.options = {"ndots:2"};
  CHECK(texts_of(docker_findings(facts), Severity::problem).empty());
  CHECK(has_one_with(texts_of(docker_findings(facts), Severity::advice), "resolver options"));
}

TEST_CASE("docker: compose: advice only if different projects share a service name") {
  dns::Table table(PeerName::from_u48(1));
  const auto start = [&table](const std::string& id, const std::string& project) {
    for (const std::string& name : {std::string("db"), project + "-db"}) {
      REQUIRE(table.add(id + ":alias:docker", Ipv4Addr{1}, name + ".weave.local.").has_value());
    }
    return shared_service_names(table.entries(), "weave.local.");
  };
  CHECK(start("a", "my-shop").empty());
  CHECK(start("b", "my-shop").empty());
  CHECK(start("c", "blog").ends_with("use blog-db or my-shop-db instead of db"));
}

TEST_CASE("docker: findings: advice for a private name only if a client could reach the mesh's") {
  dns::Directory mesh;
  mesh.add("db.weave.local.", Ipv4Addr{1});
  DockerFacts facts = healthy_docker();
  facts.mesh_names = &mesh;
  DockerContainer& app = facts.docker.containers["a"];
  app = {.name = "app",
         .running_addresses = {Ipv4Addr{2}},
         .network_names = {{"weave", {"app"}}, {"shop", {"app"}}, {"bridge", {"app"}}}};
  NetworkNames& db = facts.docker.others["b"];
  db = {{"shop", {"db", "shop-db-1"}}};
  CHECK(has_one_with(texts_of(docker_findings(facts), Severity::advice),
                     "shop have the name db, so app"));
  SUBCASE("the mesh lacks the name") {
    mesh.remove("db.weave.local.", Ipv4Addr{1});
  }
  SUBCASE("the client is stopped") {
    app.running_addresses.clear();
  }
  SUBCASE("they share only the default network") {
    db = {{"blog", {"db"}}, {"bridge", {"db"}}};
  }
  SUBCASE("it is a stopped replica of the mesh's service") {
    db["weave"] = {"db"};
  }
  CHECK(docker_findings(facts).empty());
}

TEST_CASE("docker: findings: dropped routed packets are a problem only where traffic suffers") {
  DockerFacts facts = healthy_docker();
  facts.docker.api_minor = 51;
  facts.docker.containers["a"] = {.running_addresses = {Ipv4Addr{2}}};
  facts.needs_routed = true;
  CHECK(has_one_with(texts_of(docker_findings(facts), Severity::problem), "without masquerading"));
  SUBCASE("everything is masqueraded") {
    facts.needs_routed = false;
  }
  SUBCASE("no container runs") {
    facts.docker.containers.clear();
  }
  SUBCASE("the network trusts an interface") {
    facts.docker.networks->front().direct_routing = true;
  }
  SUBCASE("Docker has no firewall rules") {
    facts.settings.direct_routing =
        parse_docker_settings(R"({"iptables": false})", "weave").direct_routing;
  }
  CHECK(has_one_with(texts_of(docker_findings(facts), Severity::advice), "BGP"));
}

}  // namespace weft::daemon::docker_findings_test
