// SPDX-License-Identifier: Apache-2.0
// Pods of this node keep their policies for as long as their interfaces are there, whatever the API
// server says, or does not say yet.
#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace attachments_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

namespace {

// Node n1, with a policy that closes all pods of the namespace x.
struct Closed {
  Letters letters;
  World& world = letters.world;
  World::Host& host = world.host(0);

  Closed() {
    letters.policy("x", "deny", ingress(kAll, "[]"));
    world.settle();
  }
  void know(const std::string& uid, const std::string& created, const std::string& address = "") {
    tell(host, uid, created, address);
  }
  void tell(World::Host& to, const std::string& uid, const std::string& created,
            const std::string& address = "") const {
    Json pod = pod_json(
        {.name_space = "x", .name = "web-0", .address = address, .node = "n1", .uid = uid});
    pod["metadata"]["creationTimestamp"] = created;
    REQUIRE(to.policy->on_object(world.now(), Kind::pods, pod).has_value());
  }
  void attach(const std::string& uid, const std::string& interface, const char* address) {
    REQUIRE(host.policy->on_attached(
                world.now(),
                {.pod = {"x", "web-0", uid}, .interface = interface, .addresses = {ip(address)}}) ==
            Readiness::ready);
  }
  bool open(const char* address) { return open(host, address); }
  bool open(World::Host& at, const char* address) {
    world.settle(at);
    return at.kernel.pass("ingress", {.from = ip("10.32.1.10"), .to = ip(address), .port = 80})
        .accepted;
  }
};

}  // namespace

TEST_CASE("attached pods: late news of the pod that had the name before opens nothing") {
  Closed w;
  w.know("6", "2026-01-01T00:00:00Z");
  w.know("7", "2026-01-01T00:01:00Z");  // fetched for the CNI plugin
  w.attach("7", "v7", "10.32.9.7");
  w.know("6", "2026-01-01T00:00:00Z");  // the watch lags
  CHECK_FALSE(w.open("10.32.9.7"));
  w.host.policy->on_deleted(w.world.now(), Kind::pods, "x/web-0");  // the old one
  CHECK_FALSE(w.open("10.32.9.7"));
  w.know("7", "2026-01-01T00:01:00Z");
  CHECK_FALSE(w.open("10.32.9.7"));
  w.host.policy->on_detached(w.world.now(), "v7");
  CHECK(w.open("10.32.9.7"));
}

TEST_CASE("attached pods: one that was deleted by force is closed until its interface goes") {
  Closed w;
  w.know("6", "2026-01-01T00:00:00Z");
  w.attach("6", "v6", "10.32.9.6");
  w.host.policy->on_deleted(w.world.now(), Kind::pods, "x/web-0");
  CHECK_FALSE(w.open("10.32.9.6"));
  // Its successor is here before it has ended.
  w.know("7", "2026-01-01T00:01:00Z");
  w.attach("7", "v7", "10.32.9.7");
  CHECK_FALSE(w.open("10.32.9.6"));
  CHECK_FALSE(w.open("10.32.9.7"));
  w.host.policy->on_detached(w.world.now(), "v6");
  CHECK(w.open("10.32.9.6"));
  CHECK_FALSE(w.open("10.32.9.7"));
  CHECK(w.host.policy->pod_at(ip("10.32.9.7")) == "x/web-0");
}

TEST_CASE("attached pods: another object with the same address is the same pod, with its labels") {
  Closed w;
  w.letters.policy("x", "deny", ingress(pod_is("shut"), "[]"));
  w.know("6", "2026-01-01T00:00:00Z", "10.32.9.6");
  w.attach("6", "v6", "10.32.9.6");
  CHECK(w.open("10.32.9.6"));
  Json pod = pod_json({.name_space = "x",
                       .name = "web-0",
                       .address = "10.32.9.6",
                       .node = "n1",
                       .labels = "{'pod':'shut'}",
                       .uid = "7"});
  pod["metadata"]["creationTimestamp"] = "2026-01-02T00:00:00Z";
  REQUIRE(w.host.policy->on_object(w.world.now(), Kind::pods, pod).has_value());
  CHECK_FALSE(w.open("10.32.9.6"));
}

TEST_CASE("attached pods: an interface that went unreported ends what was kept for it") {
  Closed w;
  w.know("6", "2026-01-01T00:00:00Z");
  w.attach("6", "v6", "10.32.9.6");
  w.host.policy->on_deleted(w.world.now(), Kind::pods, "x/web-0");
  w.host.policy->on_ports(w.world.now(), {{.interface = "v6"}});
  CHECK_FALSE(w.open("10.32.9.6"));
  w.host.policy->on_ports(w.world.now(), {{.interface = "v8"}});
  CHECK(w.open("10.32.9.6"));
  CHECK(w.host.policy->pod_at(ip("10.32.9.6")).empty());
}

TEST_CASE("attached pods: a second interface leaves the first one closed, and goes by itself") {
  Closed w;
  w.know("6", "2026-01-01T00:00:00Z", "10.32.9.6");
  w.attach("6", "v6", "10.32.9.6");
  w.attach("6", "w6", "10.32.9.66");
  CHECK_FALSE(w.open("10.32.9.6"));
  CHECK_FALSE(w.open("10.32.9.66"));
  w.host.policy->on_detached(w.world.now(), "w6");
  CHECK_FALSE(w.open("10.32.9.6"));
  CHECK(w.open("10.32.9.66"));
  w.attach("6", "v6", "10.32.9.67");  // the same interface again
  CHECK(w.open("10.32.9.6"));
  CHECK_FALSE(w.open("10.32.9.67"));
}

TEST_CASE("attached pods: a restart closes one whose address the API server does not name yet") {
  Closed w;
  w.know("6", "2026-01-01T00:00:00Z");
  w.attach("6", "v6", "10.32.9.6");
  w.world.settle(w.host);
  const std::string saved = w.host.policy->save();
  const auto next = [&](const char* interface, const std::string& address) {
    World::Host fresh{.name = "n1",
                      .policy = std::make_unique<NodePolicy>(NodePolicyOptions{.node_name = "n1"}),
                      .kernel = w.host.kernel};
    fresh.policy->recall(saved);
    fresh.policy->on_ports(w.world.now(), {{.interface = interface}});
    REQUIRE(fresh.policy
                ->on_object(w.world.now(), Kind::network_policies,
                            policy_json("x", "deny", ingress(kAll, "[]")))
                .has_value());
    w.tell(fresh, "6", "2026-01-01T00:00:00Z", address);
    for (Kind kind : {Kind::pods, Kind::namespaces, Kind::nodes, Kind::network_policies,
                      Kind::cluster_network_policies}) {
      fresh.policy->on_synced(w.world.now(), kind);
    }
    return fresh;
  };
  World::Host same = next("v6", "");
  CHECK_FALSE(w.open(same, "10.32.9.6"));
  World::Host elsewhere = next("v8", "");  // its sandbox was recreated meanwhile
  CHECK(w.open(elsewhere, "10.32.9.6"));
  World::Host named = next("v6", "10.32.9.9");
  CHECK(w.open(named, "10.32.9.6"));
  CHECK_FALSE(w.open(named, "10.32.9.9"));
}

TEST_CASE("evaluator: all of a host's addresses are its own, not only those that the API names") {
  Closed w;
  const Connection probe{
      .from = ip("172.16.0.9"), .to = w.world.address_of("x/a"), .port = 80};  // x/a is on n1
  CHECK(w.host.policy->forbids(probe));
  w.host.policy->on_host_addresses({ip("127.0.0.1"), ip("172.16.0.9")});
  CHECK_FALSE(w.host.policy->forbids(probe));
}

}  // namespace attachments_test
