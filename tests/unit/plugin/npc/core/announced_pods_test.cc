// SPDX-License-Identifier: Apache-2.0
// Whose an address is while the API server does not know yet, or still says what was.
#include "plugin/npc/core/announced_pods.h"

#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace announced_pods_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

namespace {

const std::string kOnlyB = ingress(kAll, "[" + from(pods(pod_is("b"))) + "]");

void announce(World& world, const PodRef& pod, const IpAddr& address) {
  for (auto& host : world.hosts())
    host.policy->on_announced(world.now(), {.pod = pod, .addresses = {address}});
}

// A pod of another node, which the policy `from-b` lets in.
PodSpec remote_b(const std::string& name) {
  return {.name_space = "x",
          .name = name,
          .address = "10.32.7.1",
          .node = "n3",
          .labels = "{'pod':'b'}",
          .uid = "5"};
}

}  // namespace

TEST_CASE(
    "announced pods: restarted pod: its new address counts at once, and then what the API says") {
  Letters w;
  w.policy("x", "from-b", kOnlyB);
  PodSpec spec = remote_b("new");
  w.world.pod(spec);
  const IpAddr before = ip("10.32.7.1"), now = ip("10.32.7.2"), later = ip("10.32.7.3");
  const IpAddr target = w.world.address_of("x/a");
  const auto reaches = [&](const IpAddr& source) {
    w.world.settle();
    return w.world.connects({.from = source, .to = target, .port = 80});
  };
  const auto announced = [&] {
    return w.world.host(0).policy->summary().announced;
  };
  CHECK(reaches(before));
  CHECK(announced() == 0);
  announce(w.world, {"x", "new", "5"}, now);
  CHECK(reaches(now));
  CHECK_FALSE(reaches(before));
  w.world.pod(spec);  // a status that still has the old one
  CHECK(reaches(now));
  CHECK(announced() == 1);
  spec.address = "10.32.7.2";
  w.world.pod(spec);
  CHECK(reaches(now));
  spec.address = "10.32.7.3";
  w.world.pod(spec);
  CHECK(announced() == 0);
  CHECK(reaches(later));
  CHECK_FALSE(reaches(now));
  w.world.forget(Kind::pods, "x/new");
  CHECK_FALSE(reaches(later));
}

TEST_CASE("announced pods: used address: its old owner loses it for good, whoever is known first") {
  Letters w;
  w.policy("x", "from-b", kOnlyB);
  PodSpec old = remote_b("old");
  w.world.pod(old);
  const Connection connection{.from = ip("10.32.7.1"), .to = w.world.address_of("x/a"), .port = 80};
  w.world.settle();
  CHECK(w.world.connects(connection));
  announce(w.world, {"y", "new", "6"}, connection.from);  // a pod that nobody knows yet
  w.world.settle();
  CHECK_FALSE(w.world.connects(connection));
  CHECK(w.world.host(0).policy->pod_at(connection.from).empty());
  old.labels = "{'pod':'b','more':'yes'}";
  w.world.pod(old);
  w.world.pod({.name_space = "y", .name = "new", .node = "n3", .uid = "6"});
  w.world.settle();
  CHECK_FALSE(w.world.connects(connection));
  CHECK(w.world.host(0).policy->pod_at(connection.from) == "y/new");
}

TEST_CASE("announced pods: deleted pod: what is told of it again takes no address from the next") {
  Letters w;
  const IpAddr address = ip("10.32.7.1");
  w.world.pod({.name_space = "x", .name = "old", .node = "n3", .uid = "5"});
  announce(w.world, {"x", "old", "5"}, address);
  CHECK(w.world.host(0).policy->pod_at(address) == "x/old");
  w.world.forget(Kind::pods, "x/old");
  w.world.pod({.name_space = "x", .name = "new", .address = "10.32.7.1", .node = "n3", .uid = "6"});
  announce(w.world, {"x", "old", "5"}, address);
  CHECK(w.world.host(0).policy->pod_at(address) == "x/new");
}

TEST_CASE("announced pods: other UID: a pod of that name is not meant") {
  Letters w;
  w.world.pod({.name_space = "x", .name = "web-0", .node = "n3", .uid = "5"});
  announce(w.world, {"x", "web-0", "6"}, ip("10.32.7.1"));
  CHECK(w.world.host(0).policy->pod_at(ip("10.32.7.1")).empty());
  w.world.pod({.name_space = "x", .name = "web-0", .node = "n3", .uid = "6"});
  CHECK(w.world.host(0).policy->pod_at(ip("10.32.7.1")) == "x/web-0");
}

TEST_CASE("announced pods: this node: its own pods keep their addresses, and are announced") {
  Letters w;
  auto& host = w.world.host(0);
  w.world.pod({.name_space = "x", .name = "here", .node = "n1", .uid = "5"});
  w.world.settle();
  const IpAddr address = ip("10.32.7.1");
  REQUIRE(host.policy->on_attached(w.world.now(), {.pod = {"x", "here", ""},
                                                   .interface = "v1",
                                                   .addresses = {address}}) == Readiness::ready);
  const auto said = host.policy->update(w.world.now()).announcements;
  REQUIRE(said.size() == 1);
  CHECK(said[0].pod == PodRef{"x", "here", "5"});
  CHECK(said[0].addresses == std::vector{address});
  CHECK(host.policy->update(w.world.now()).announcements.empty());
  host.policy->on_announced(w.world.now(), {{"y", "thief", "6"}, {address}});
  CHECK(host.policy->pod_at(address) == "x/here");
}

TEST_CASE("announced pods: weaver's words: they are read, and anything else is refused") {
  const std::string pod = R"({"uid":"u","namespace":"x","name":"a","addresses":["10.0.0.1"]})";
  const auto news = parse_announced_pods(R"({"next":"12","pods":[)" + pod + "]}");
  REQUIRE(news.has_value());
  CHECK(news->next == "12");
  REQUIRE(news->pods.size() == 1);
  CHECK(news->pods[0].pod == PodRef{"x", "a", "u"});
  CHECK(news->pods[0].addresses == std::vector{ip("10.0.0.1")});
  for (const char* bad :
       {"", "{}", R"({"next":"x","pods":[]})", R"({"next":"1","pods":{}})",
        R"({"next":"1","pods":[{"uid":"","namespace":"x","name":"a","addresses":["10.0.0.1"]}]})",
        R"({"next":"1","pods":[{"uid":"u","namespace":"x","name":"a","addresses":[]}]})",
        R"({"next":"1","pods":[{"uid":"u","namespace":"x","name":"a","addresses":["::1::"]}]})"}) {
    CHECK_FALSE(parse_announced_pods(bad).has_value());
  }
}

}  // namespace announced_pods_test
