// SPDX-License-Identifier: Apache-2.0
// Where the API reference leaves room, or other implementations have erred: nodes, pods that reach
// themselves, host-network pods, ICMP, fields that nobody knows yet.
#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace doubtful_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

using L = const Letter&;

namespace {

std::string block(const std::string& cidr) {
  return "{'ipBlock':{'cidr':'" + cidr + "'}}";
}

bool may(World& w, const IpAddr& from, const IpAddr& to, Protocol protocol = Protocol::tcp) {
  w.settle();
  return w.connects(
      {.from = from, .to = to, .protocol = static_cast<std::uint8_t>(protocol), .port = 80});
}

}  // namespace

TEST_CASE("doubtful: own node: it reaches its closed pods, other nodes do not") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  const IpAddr pod = w.world.address_of("x/a");  // on n1
  CHECK(may(w.world, w.world.host(0).address, pod));
  CHECK(may(w.world, w.world.host(0).bridge, pod));
  CHECK_FALSE(may(w.world, w.world.host(1).bridge, pod));
}

TEST_CASE("doubtful: other node: a block with its address lets its processes in") {
  Letters w;
  w.policy("x", "from-n2", ingress(kAll, "[" + from(block("192.168.0.2/32")) + "]"));
  const IpAddr pod = w.world.address_of("x/a");
  CHECK(may(w.world, w.world.host(1).bridge, pod));
  CHECK_FALSE(may(w.world, w.world.host(2).bridge, pod));
}

TEST_CASE("doubtful: own node: a pod closed for egress reaches it, unless that is enforced") {
  for (bool open : {true, false}) {
    Letters w({.own_node_open = open});
    w.policy("x", "deny", egress(kAll, "[]"));
    const IpAddr pod = w.world.address_of("x/a");
    CHECK(may(w.world, pod, w.world.host(0).address) == open);
    CHECK_FALSE(may(w.world, pod, w.world.host(1).address));
    CHECK(may(w.world, w.world.address_of("y/a"), w.world.host(1).address));
  }
}

TEST_CASE("doubtful: host-network pods: no selector matches them, and none closes them") {
  Letters w;
  w.world.pod({.name_space = "y",
               .name = "host",
               .address = "192.168.0.2",
               .node = "n2",
               .labels = "{'pod':'host'}",
               .more = "{'hostNetwork':true}"});
  w.policy("x", "from-all", ingress(pod_is("a"), "[" + from(namespaces(kAll)) + "]"));
  w.policy("y", "deny", ingress(kAll, "[]"));
  CHECK_FALSE(may(w.world, w.world.host(1).bridge, w.world.address_of("x/a")));
  CHECK(may(w.world, w.world.address_of("x/b"), w.world.host(1).address));
}

TEST_CASE("doubtful: ICMP: passes by a rule without ports, and by no other") {
  Letters w;
  w.policy("x", "ping", ingress(pod_is("a"), "[" + from(pods(pod_is("b"))) + "]"));
  w.policy("x", "tcp", ingress(pod_is("a"), "[" + from("", port("80")) + "]"));
  w.expect(
      0, [](L f, L t) { return !t.is("x/a") || f.is("x/b"); }, Protocol::icmp);
}

TEST_CASE("doubtful: ended pods: their address is nobody's") {
  Letters w;
  w.policy("x", "from-b", ingress(pod_is("a"), "[" + from(pods(pod_is("b"))) + "]"));
  const IpAddr b = w.world.address_of("x/b"), a = w.world.address_of("x/a");
  CHECK(may(w.world, b, a));
  Json ended = pod_json(
      {.name_space = "x", .name = "b", .address = b.text(), .node = "n2", .labels = "{'pod':'b'}"});
  ended["status"]["phase"] = "Succeeded";
  w.world.tell(Kind::pods, ended);
  CHECK_FALSE(may(w.world, b, a));
}

TEST_CASE("doubtful: ranges: endPort is inclusive") {
  Letters w;
  w.policy("x", "range", ingress(kAll, "[" + from("", "{'port':8000,'endPort':8002}") + "]"));
  for (int port : {7999, 8000, 8001, 8002, 8003}) {
    w.expect(static_cast<std::uint16_t>(port),
             [&](L, L t) { return !t.in("x") || (port >= 8000 && port <= 8002); });
  }
}

TEST_CASE("doubtful: many ports: more than a chain should match one by one") {
  Letters w;
  std::string ports;
  for (int number = 1000; number < 1060; number += 3)
    ports += (ports.empty() ? "" : ",") + port(std::to_string(number));
  w.policy("x", "many", ingress(kAll, "[" + from("", ports) + "]"));
  for (int number : {999, 1000, 1001, 1057, 1058}) {
    w.expect(static_cast<std::uint16_t>(number),
             [&](L, L t) { return !t.in("x") || (number - 1000) % 3 == 0; });
  }
}

TEST_CASE("doubtful: unknown fields: what has one allows nothing, and is told") {
  struct Case {
    const char* what;
    std::string spec;
  };
  const std::vector<Case> cases{
      {"port", ingress(kAll, "[" + from("", "{'port':80,'speed':9}") + "]")},
      {"protocol", ingress(kAll, "[" + from("", "{'port':80,'protocol':'QUIC'}") + "]")},
      {"peer", ingress(kAll, "[" + from("{'podSelector':{},'moon':'full'}") + "]")},
      {"rule", ingress(kAll, "[{'from':[],'moon':'full'}]")},
      {"spec", "{'podSelector':{},'policyTypes':['Ingress'],'ingress':[{}],'moon':'full'}"},
      {"selector", ingress(kAll, "[" + from(pods("{'matchMoods':{}}")) + "]")},
      {"block", ingress(kAll, "[" + from("{'ipBlock':{'cidr':'all'}}") + "]")},
      {"endPort", ingress(kAll, "[" + from("", "{'endPort':80}") + "]")},
  };
  for (const Case& one : cases) {
    CAPTURE(one.what);
    Letters w;
    w.policy("x", "odd", one.spec);
    w.expect(80, [](L, L t) { return !t.in("x"); });
    REQUIRE(w.world.host(0).notices.size() == 1);
    CHECK(w.world.host(0).notices[0].reason == "PolicyNotUnderstood");
    CHECK(w.world.host(0).policy->summary().unsupported == 1);
  }
}

TEST_CASE("doubtful: forms: absent, null and empty rules are the same rules") {
  Letters w;
  w.policy("x", "deny", "{'podSelector':{}}");
  w.expect(80, [](L, L t) { return !t.in("x"); });
  for (const std::string mapping :
       {"{'podSelector':{},'ingress':null}", "{'podSelector':{},'ingress':[]}",
        "{'podSelector':null,'egress':[]}", "{}"}) {
    w.policy("x", "deny", mapping);
    CHECK_MESSAGE(w.world.settle() == 0, mapping);
  }
}

TEST_CASE("doubtful: IPv6 blocks match no IPv4 address, and are no problem") {
  Letters w;
  w.policy("x", "six", ingress(kAll, "[" + from("{'ipBlock':{'cidr':'fd00::/8'}}") + "]"));
  w.expect(80, [](L, L t) { return !t.in("x"); });
  CHECK(w.world.host(0).notices.empty());
}

TEST_CASE("doubtful: egress without DNS: is told once, on every policy that isolates") {
  Letters w;
  w.policy("x", "deny", egress(kAll, "[]"));
  w.policy("x", "web", egress(kAll, "[" + to("", port("80")) + "]"));
  w.world.settle();
  auto& notices = w.world.host(0).notices;
  REQUIRE(notices.size() == 2);
  CHECK(notices[0].reason == "EgressWithoutDNS");
  CHECK(notices[0].policy.key() == "x/deny");
  notices.clear();
  w.policy("x", "dns", egress(kAll, "[" + to("", port("53", "UDP")) + "]"));
  w.world.settle();
  CHECK(notices.empty());
}

}  // namespace doubtful_test
