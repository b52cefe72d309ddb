// SPDX-License-Identifier: Apache-2.0
// What one node tells its kernel, and in which order: at start, at restart, as pods are attached,
// when a step is refused and when somebody deletes the tables.
#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace node_policy_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;
using namespace std::chrono_literals;

namespace {

const std::string kFromB = ingress(kAll, "[" + from(pods(pod_is("b"))) + "]");

// The steps of the next update that has any, not yet carried out.
std::vector<Step> next_steps(World& w, World::Host& host) {
  for (int i = 0; i < 5; ++i) {
    const auto due = host.policy->next_deadline();
    REQUIRE(due.has_value());
    w.pass(std::max(*due, w.now()) - w.now());
    auto steps = host.policy->update(w.now()).steps;
    if (steps.empty()) continue;
    const auto* list = std::get_if<ListTables>(&steps.front());
    if (list == nullptr) return steps;
    host.policy->on_listed(w.now(), host.kernel.list(list->elements));
  }
  FAIL("nothing comes");
  return {};
}

bool only_elements(const std::vector<Step>& steps) {
  return std::all_of(steps.begin(), steps.end(),
                     [](const Step& s) { return std::holds_alternative<ChangeElements>(s); });
}

Packet packet(const World& w, const char* from, const char* to) {
  return {.from = w.address_of(from), .to = w.address_of(to), .port = 80};
}

}  // namespace

TEST_CASE("node policy: start: nothing is touched before everything is listed") {
  NodePolicy node({.node_name = "n1"});
  TimePoint now{1h};
  for (Kind kind : {Kind::pods, Kind::namespaces, Kind::nodes, Kind::network_policies}) {
    node.on_synced(now, kind);
    CHECK_FALSE(node.next_deadline().has_value());
    CHECK(node.update(now + 1h).steps.empty());
  }
  CHECK(node.on_attached(now, {.pod = {"x", "a", ""}}) == Readiness::not_synced);
  node.on_synced(now, Kind::cluster_network_policies);
  REQUIRE(node.next_deadline().has_value());
  const auto steps = node.update(*node.next_deadline()).steps;
  REQUIRE(steps.size() == 1);
  CHECK(std::get<ListTables>(steps[0]).elements);
}

TEST_CASE("node policy: restart: a kernel that is as it should be is told nothing") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.policy("x", "named", ingress(pod_is("a"), "[" + from("", port("serve-80-tcp")) + "]"));
  w.world.settle();
  Letters again;
  again.policy("x", "from-b", kFromB);
  again.policy("x", "named", ingress(pod_is("a"), "[" + from("", port("serve-80-tcp")) + "]"));
  for (std::size_t i = 0; i < 3; ++i)
    again.world.host(i).kernel = w.world.host(i).kernel;
  CHECK(again.world.settle() == 0);
}

TEST_CASE("node policy: restart: what others changed meanwhile is put right") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  Letters again;  // the policy is gone, and so is a pod
  again.policy("y", "from-b", kFromB);
  for (std::size_t i = 0; i < 3; ++i)
    again.world.host(i).kernel = w.world.host(i).kernel;
  again.expect(80, [](const Letter& f, const Letter& t) { return !t.in("y") || f.is("y/b"); });
}

TEST_CASE("node policy: pods: one that comes into a set costs elements, not rules") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  w.label("x", "c", "{'pod':'b'}");
  auto& host = w.world.host(0);
  const auto steps = next_steps(w.world, host);
  CHECK(only_elements(steps));
  CHECK(steps.size() == 1);
}

TEST_CASE("node policy: pods: a status that says nothing new is no reason for an update") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  w.label("x", "c", "{'pod':'c'}");
  const auto due = w.world.host(0).policy->next_deadline();
  REQUIRE(due.has_value());
  CHECK(*due > w.world.now() + 10s);  // the next look at the tables
}

TEST_CASE("node policy: flushed tables: the first transaction closes the closed pods") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  auto& host = w.world.host(0);
  const Packet allowed = packet(w.world, "x/b", "x/a"), open = packet(w.world, "x/a", "y/b");
  host.kernel.flush_ruleset();
  CHECK(host.kernel.pass("ingress", packet(w.world, "y/a", "x/a")).accepted);
  w.label("x", "c", "{'pod':'b'}");  // a change on this node is no reason to wait
  host.policy->on_tables_changed(w.world.now());
  const auto steps = next_steps(w.world, host);
  REQUIRE(steps.size() == 1);
  CHECK(*host.policy->next_deadline() == w.world.now());  // the rest follows at once
  REQUIRE(host.kernel.apply(steps[0]).empty());
  CHECK_FALSE(host.kernel.pass("ingress", allowed).accepted);
  CHECK(host.kernel.pass("ingress", open).accepted);
  w.world.settle(host);
  CHECK(host.kernel.pass("ingress", allowed).accepted);
  CHECK_FALSE(host.kernel.pass("ingress", packet(w.world, "y/a", "x/a")).accepted);
}

TEST_CASE("node policy: refusals: the tables are compared again, and in the end recreated") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  auto& host = w.world.host(0);
  w.policy("x", "deny", egress(kAll, "[]"));
  for (int i = 0; i < 3; ++i) {
    CHECK_FALSE(next_steps(w.world, host).empty());
    host.policy->on_refused(w.world.now());
    CHECK(*host.policy->next_deadline() > w.world.now());
  }
  const auto steps = next_steps(w.world, host);
  CHECK(std::get<RunNft>(steps[0]).commands.find("flush table inet") != std::string::npos);
  for (const Step& step : steps) {
    const std::string problem = host.kernel.apply(step);
    REQUIRE_MESSAGE(problem.empty(), problem);
  }
  w.expect(80, [](const Letter& f, const Letter& t) {
    return !f.in("x") && (!t.in("x") || f.is("x/b"));
  });
}

TEST_CASE("node policy: attached pods: closed as soon as the next update is done") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.world.settle();
  auto& host = w.world.host(0);
  const Attachment attachment{
      .pod = {"x", "new", "7"}, .interface = "vethwepl1", .addresses = {ip("10.32.9.9")}};
  CHECK(host.policy->on_attached(w.world.now(), attachment) == Readiness::unknown_pod);
  w.world.pod({.name_space = "x", .name = "new", .node = "n1", .uid = "6"});
  CHECK(host.policy->on_attached(w.world.now(), attachment) == Readiness::unknown_pod);
  w.world.pod({.name_space = "x", .name = "new", .node = "n1", .uid = "7"});
  REQUIRE(host.policy->on_attached(w.world.now(), attachment) == Readiness::ready);
  CHECK(*host.policy->next_deadline() == w.world.now());
  w.world.settle(host);
  Packet in{.from = ip("10.32.1.10"), .to = ip("10.32.9.9"), .port = 80, .out = "vethwepl1"};
  CHECK_FALSE(host.kernel.pass("ingress", in).accepted);
  // Not even a packet that never passed the IP hooks, or is for an address behind it.
  in.forwarded = false;
  CHECK_FALSE(host.kernel.pass("frames", in).accepted);
  in.forwarded = true;
  CHECK(host.kernel.pass("frames", in).accepted);
  in.to = ip("10.32.9.10");
  CHECK_FALSE(host.kernel.pass("frames", in).accepted);

  host.policy->on_detached(w.world.now(), "vethwepl1");
  w.world.settle(host);
  CHECK(host.kernel.pass("ingress", in).accepted);
  CHECK(host.kernel.pass("frames", in).accepted);
}

TEST_CASE("node policy: addresses: a new owner has none of the old one's permissions") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  const IpAddr reused = w.world.address_of("x/b");
  // The old pod is still known; the new one's node has announced it.
  w.world.pod({.name_space = "y", .name = "new", .node = "n3", .uid = "9"});
  for (auto& host : w.world.hosts())
    host.policy->on_announced(w.world.now(), {.pod = {"y", "new", "9"}, .addresses = {reused}});
  w.world.settle();
  CHECK_FALSE(w.world.connects({.from = reused, .to = w.world.address_of("x/a"), .port = 80}));
  CHECK(w.world.host(0).policy->pod_at(reused) == "y/new");
}

TEST_CASE("node policy: announcements: one that comes before its pod is kept for it") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  auto& host = w.world.host(0);
  const IpAddr address = ip("10.32.7.7");
  for (auto& each : w.world.hosts())
    each.policy->on_announced(w.world.now(), {.pod = {"x", "early", "5"}, .addresses = {address}});
  w.world.pod(
      {.name_space = "x", .name = "early", .node = "n2", .labels = "{'pod':'b'}", .uid = "5"});
  w.world.settle();
  CHECK(host.policy->pod_at(address) == "x/early");
  CHECK(w.world.connects({.from = address, .to = w.world.address_of("x/a"), .port = 80}));
}

TEST_CASE("node policy: announcements: they do not wait for the next update of other changes") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  PodSpec spec{.name_space = "x", .name = "new", .node = "n2", .labels = "{'pod':'b'}", .uid = "5"};
  w.world.pod(spec);
  w.world.settle();
  w.label("y", "b", "{'pod':'b','more':'yes'}");
  w.world.settle();
  auto& host = w.world.host(0);
  host.policy->on_announced(w.world.now(),
                            {.pod = {"x", "new", "5"}, .addresses = {ip("10.32.7.7")}});
  REQUIRE(host.policy->next_deadline().has_value());
  CHECK(*host.policy->next_deadline() <= w.world.now() + 10ms);
}

TEST_CASE("node policy: audit: everything passes, and what would not is logged") {
  Letters w({.mode = Mode::audit});
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.world.settle();
  auto& host = w.world.host(0);
  const auto fate = host.kernel.pass("ingress", packet(w.world, "y/a", "x/a"));
  CHECK(fate.accepted);
  REQUIRE(fate.logged.size() > 5);
  const auto reason = host.policy->why(fate.logged.substr(5));
  REQUIRE(reason.has_value());
  CHECK(reason->text() == "policy=x/deny direction=ingress");
  CHECK_FALSE(host.policy->forbids(
      {.from = w.world.address_of("y/a"), .to = w.world.address_of("x/a"), .port = 80}));
}

TEST_CASE(
    "node policy: reasons: the log's prefix leads to the policies, a minute longer than they") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.policy("x", "from-b", kFromB);
  w.world.settle();
  auto& host = w.world.host(0);
  const std::string prefix = host.kernel.pass("ingress", packet(w.world, "y/a", "x/a")).logged;
  const std::string chain = prefix.substr(5);
  CHECK(host.policy->why(chain)->text() == "policy=x/deny,x/from-b direction=ingress");
  w.world.forget(Kind::network_policies, "x/deny");
  w.world.settle();
  CHECK(host.policy->why(chain).has_value());
  w.world.pass(2min);
  w.policy("x", "deny", egress(kAll, "[]"));
  w.world.settle();
  CHECK_FALSE(host.policy->why(chain).has_value());
}

TEST_CASE("node policy: connections: what a change forbids is said, for this node's pods") {
  Letters w;
  w.world.settle();
  auto& host = w.world.host(0);
  const Connection open{
      .from = w.world.address_of("y/a"), .to = w.world.address_of("x/a"), .port = 80};
  CHECK_FALSE(host.policy->forbids(open));
  w.policy("x", "from-b", kFromB);
  w.world.pass(1s);
  const KernelUpdate update = host.policy->update(w.world.now());
  CHECK(update.permissions_taken);
  CHECK(host.policy->forbids(open));
  CHECK_FALSE(w.world.host(1).policy->forbids(open));  // x/a is not there
}

TEST_CASE("node policy: connections: a pod that gets a label which is denied is one change, too") {
  Letters w;
  w.cluster_policy(
      "quarantine",
      "{'tier':'Admin','priority':1,'subject':{'namespaces':{}},'ingress':["
      "{'action':'Deny','from':[{'pods':{'podSelector':{'matchLabels':{'q':'1'}}}}]}]}");
  w.world.settle();
  auto& host = w.world.host(0);
  const Connection open{
      .from = w.world.address_of("y/b"), .to = w.world.address_of("x/a"), .port = 80};
  CHECK_FALSE(host.policy->forbids(open));
  w.label("y", "b", "{'pod':'b','q':'1'}");
  w.world.pass(1s);
  CHECK(host.policy->update(w.world.now()).permissions_taken);
  CHECK(host.policy->forbids(open));
}

TEST_CASE("node policy: deletions: a set that waits for its own is empty when it is wanted again") {
  Letters w;
  auto name = [](int i) {
    return "p" + std::to_string(i);
  };
  auto spec = [&](int i) {
    return ingress(pod_is("a"), "[" + from(pods("{'matchLabels':{'q':'" + name(i) + "'}}")) + "]");
  };
  for (int i = 0; i < 600; ++i)
    w.policy("x", name(i), spec(i));
  w.label("x", "b", "{'pod':'b','q':'p599'}");
  w.world.settle();
  CHECK(w.world.connects("x/b", "x/a"));
  auto& host = w.world.host(0);
  for (int i = 0; i < 600; ++i)
    w.world.forget(Kind::network_policies, "x/" + name(i));
  for (const Step& step : next_steps(w.world, host))
    REQUIRE(host.kernel.apply(step).empty());
  w.label("x", "b", "{'pod':'b'}");  // while nobody keeps the sets
  for (int i = 0; i < 600; ++i)
    w.policy("x", name(i), spec(i));
  w.world.settle();
  CHECK_FALSE(w.world.connects("x/b", "x/a"));
}

TEST_CASE("node policy: saved: the next run decides from it until the API server answers") {
  Letters w;
  w.policy("x", "from-b", kFromB);
  w.cluster_policy("c",
                   "{'tier':'Admin','priority':1,'subject':{'namespaces':{}},'ingress':["
                   "{'action':'Deny','from':[{'namespaces':{'matchLabels':{'ns':'z'}}}]}]}");
  auto& host = w.world.host(0);
  w.world.pod({.name_space = "x", .name = "new", .node = "n1", .uid = "7"});
  const Attachment attachment{
      .pod = {"x", "new", "7"}, .interface = "vethwepl1", .addresses = {ip("10.32.9.9")}};
  REQUIRE(host.policy->on_attached(w.world.now(), attachment) == Readiness::ready);
  w.world.settle();
  const std::string saved = host.policy->save();

  CHECK(saved.find("vethwepl1") != std::string::npos);

  World::Host next{.name = "n1",
                   .policy = std::make_unique<NodePolicy>(NodePolicyOptions{.node_name = "n1"}),
                   .kernel = host.kernel};
  REQUIRE(next.policy->restore(w.world.now(), saved).has_value());
  CHECK(next.policy->save() == saved);
  w.world.settle(next);
  CHECK(next.kernel.pass("ingress", packet(w.world, "x/b", "x/a")).accepted);
  CHECK_FALSE(next.kernel.pass("ingress", packet(w.world, "y/b", "x/a")).accepted);
  CHECK(next.policy->pod_at(ip("10.32.9.9")) == "x/new");

  // The API server is back, and has no policies any more.
  next.policy->on_synced(w.world.now(), Kind::network_policies);
  next.policy->on_synced(w.world.now(), Kind::cluster_network_policies);
  w.world.settle(next);
  CHECK(next.kernel.pass("ingress", packet(w.world, "y/b", "x/a")).accepted);
}

TEST_CASE("node policy: saved: what was cut short or is something else is refused") {
  Letters w;
  const std::string saved = w.world.host(0).policy->save();
  for (std::size_t size : {std::size_t{0}, std::size_t{1}, saved.size() / 2, saved.size() - 5}) {
    NodePolicy next({.node_name = "n1"});
    CHECK_FALSE(next.restore(w.world.now(), saved.substr(0, size)).has_value());
    CHECK_FALSE(next.summary().synced);
  }
  NodePolicy next({.node_name = "n1"});
  CHECK(next.restore(w.world.now(), "{}\n{}\n").error().code == Errc::bad_value);
  CHECK(next.restore(w.world.now(), "{\"format\":2}\n{\"objects\":0}\n").error().code ==
        Errc::unsupported);
}

}  // namespace node_policy_test
