// SPDX-License-Identifier: Apache-2.0
// Policies for pods with IPv6: what differs between the families, and what only IPv6 has. That
// every construct holds for both is shown by the generated clusters.
#include <doctest/doctest.h>

#include "plugin/npc/core/address_ranges.h"
#include "plugin/npc/core/announced_pods.h"
#include "plugin/npc/core/base_rules.h"
#include "plugin/npc/core/policy_words.h"
#include "tests/unit/plugin/npc/core/letters.h"

namespace ipv6_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

namespace {

const IpAddr kA = ip("10.32.0.2"), kB = ip("10.32.0.3"), kC = ip("10.32.0.4");
const IpAddr kOld = ip("10.32.0.5");
const IpAddr kLinkLocal = ip("fe80::1"), kAllNodes = ip("ff02::1");
constexpr std::uint8_t kIcmp6 = 58, kSolicitation = 135;

PodSpec dual(const std::string& name, const IpAddr& number, const std::string& node) {
  return {.name_space = "x",
          .name = name,
          .address = number.text(),
          .node = node,
          .labels = "{'pod':'" + name + "'}",
          .ports = "[{'name':'web','containerPort':80}]",
          .uid = name,
          .address6 = six(number).text()};
}

// x/a and x/b on n1 and x/c on n2 have both families; x/old on n1 has IPv4 alone.
struct Dual {
  explicit Dual(NodePolicyOptions options = {}) : world(2, std::move(options)) {
    PodSpec old = dual("old", kOld, "n1");
    old.address6.clear();
    for (const PodSpec& pod : {dual("a", kA, "n1"), dual("b", kB, "n1"), dual("c", kC, "n2"), old})
      world.pod(pod);
    n1().on_ports(world.now(), {{"va", {kA, six(kA)}}, {"vb", {kB, six(kB)}}, {"vold", {kOld}}});
  }
  NodePolicy& n1() { return *world.host(0).policy; }
  void policy(const std::string& spec) {
    world.policy("x", "p", spec);
    world.settle();
  }
  void close_all() { policy("{'podSelector':{},'policyTypes':['Ingress','Egress']}"); }
  void b_lets_in(const std::string& block) {
    policy(ingress(pod_is("b"), "[" + from("{'ipBlock':" + block + "}") + "]"));
  }
  // "46": by both families.
  std::string ways(const IpAddr& source, const IpAddr& target) {
    return std::string(world.connects({source, target, 6, 80}) ? "4" : "") +
           (world.connects({six(source), six(target), 6, 80}) ? "6" : "");
  }
  bool passes(const char* chain, const Packet& packet) {
    return world.host(0).kernel.pass(chain, packet).accepted;
  }
  // Restarts n1's weave-npc, on the same kernel.
  void restart() { n1() = NodePolicy({.node_name = "n1"}); }

  World world;
};

Packet solicitation(const std::string& in, const std::string& out) {
  return {.from = kLinkLocal,
          .to = ip("ff02::1:ff20:3"),
          .protocol = kIcmp6,
          .icmp6_type = kSolicitation,
          .hop_limit = 255,
          .in = in,
          .out = out};
}

std::string ranges_text(const char* cidr, const std::vector<const char*>& except) {
  IpBlock block{.cidr = *IpNet::parse(cidr)};
  for (const char* text : except)
    block.except.push_back(*IpNet::parse(text));
  std::string out;
  for (const AddressRange& range : ranges_of({block}, Family::ipv6))
    out += range.text(Family::ipv6) + " ";
  return out;
}

}  // namespace

TEST_CASE("IPv6: blocks: each is for its own family, and selectors are for both") {
  Dual d;
  d.b_lets_in("{'cidr':'0.0.0.0/0'}");
  CHECK(d.ways(kC, kB) == "4");
  d.b_lets_in("{'cidr':'::/0'}");
  CHECK(d.ways(kC, kB) == "6");
  d.b_lets_in("{'cidr':'fd10::/64','except':['fd10::a20:4/128','10.32.0.2/32']}");
  CHECK(d.ways(kC, kB).empty());
  CHECK(d.ways(kA, kB) == "6");
  d.b_lets_in("{'cidr':'::ffff:10.0.0.0/104'}");
  CHECK(d.ways(kA, kB).empty());
  CHECK(d.n1().summary().unsupported == 0);
  d.b_lets_in("{'cidr':'fd10:::/64'}");
  CHECK(d.n1().summary().unsupported == 1);
  d.policy(ingress(pod_is("b"), "[" + from(pods(pod_is("c")), port("web")) + "]"));
  CHECK(d.ways(kC, kB) == "46");
  CHECK(d.ways(kA, kB).empty());
}

TEST_CASE("IPv6: blocks: a node's address stands for its bridge in the same family") {
  Dual d;
  const IpAddr bridge = d.world.host(1).bridge;
  d.b_lets_in("{'cidr':'192.168.0.2/32'}");
  CHECK(d.ways(bridge, kB) == "4");
  d.b_lets_in("{'cidr':'" + six("192.168.0.2/32") + "'}");
  CHECK(d.ways(bridge, kB) == "6");
  d.b_lets_in("{'cidr':'::/1'}");  // in which an IpAddr keeps IPv4
  CHECK(d.ways(bridge, kB).empty());
}

TEST_CASE("IPv6: ranges: they may end at the last address, and among the mapped ones") {
  CHECK(ranges_text("::/0", {"::/1", "ffff::/16"}) ==
        "8000::-fffe:ffff:ffff:ffff:ffff:ffff:ffff:ffff ");
  CHECK(ranges_text("ffff::/16", {"ffff::/17"}) ==
        "ffff:8000::-ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff ");
  CHECK(ranges_text("::/0", {"::/0", "ffff::/16"}).empty());
  CHECK(ranges_text("::/80", {"::fffe:0:0/96"}) ==
        "::-::fffd:ffff:ffff ::ffff:0.0.0.0-::ffff:255.255.255.255 ");
  Dual d;
  d.b_lets_in("{'cidr':'::/80','except':['::fffe:0:0/96']}");  // and the kernel takes it
  CHECK(d.ways(kA, kB).empty());
}

TEST_CASE("IPv6: names: those of IPv4 are older versions', whether or not pods have IPv6") {
  const std::string spec = ingress(
      pod_is("b"),
      "[" +
          from(pods(pod_is("a")) + ",{'ipBlock':{'cidr':'fd00::/8'}},"
                                   "{'ipBlock':{'cidr':'10.0.0.0/8','except':['10.1.0.0/16']}}",
               port("web")) +
          "]");
  const auto names = [&](World& world) {
    world.policy("x", "p", spec);
    world.settle();
    std::set<std::string> out = world.host(0).kernel.list(false).inet_names;
    std::erase_if(out, [](const std::string& name) { return name[1] != '-' || name[0] == 'v'; });
    return out;
  };
  // As a released weave-npc without IPv6 wrote them into a kernel.
  const std::set<std::string> released{"c-b4748d0aab58db89474b4e73", "d-677d5f7f77288fc2a34f9582",
                                       "i-3c32c523d70b42c439b54766", "n-31effe36eefbe2287c8bd126",
                                       "p-1fac0a884a05f2674b92d2e8", "s-264b8434d51635fadd520b9b"};
  World alone(1);
  alone.pod({"x", "b", kB.text(), "n1", "{'pod':'b'}"});
  CHECK(names(alone) == released);
  CHECK_FALSE(alone.host(0).policy->summary().ipv6);
  Dual d;
  const std::set<std::string> both = names(d.world);
  CHECK(std::includes(both.begin(), both.end(), released.begin(), released.end()));
  CHECK(d.n1().summary().ipv6);
}

TEST_CASE(
    "IPv6: frames: a closed pod is reached by its known address alone, and finds neighbours") {
  Dual d;
  d.close_all();
  CHECK(d.passes("frames", {.from = six(kC), .to = six(kB), .in = "tap", .out = "vb"}));
  CHECK_FALSE(d.passes(
      "frames", {.from = six(kC), .to = six(kB), .forwarded = false, .in = "tap", .out = "vb"}));
  for (const IpAddr& other : {kLinkLocal, ip("fd10::66")}) {
    CHECK_FALSE(d.passes("frames", {.from = six(kC), .to = other, .in = "tap", .out = "vb"}));
    CHECK_FALSE(d.passes("frames", {.from = other, .to = six(kC), .in = "va", .out = "tap"}));
  }
  CHECK_FALSE(d.passes("to_node", {.from = ip("fd10::66"), .to = ip("2001:db8::1"), .in = "va"}));
  CHECK(d.passes("frames", solicitation("va", "vb")));
  Packet routed = solicitation("weave", "eth0");
  routed.from = six(kA);
  routed.to = ip("2001:db8::1");
  CHECK(d.passes("egress", routed));
  --routed.hop_limit;
  CHECK_FALSE(d.passes("egress", routed));
}

TEST_CASE("IPv6: names: the base has no maps but those that older versions empty") {
  std::set<std::string_view> maps;
  for (const BaseSet& set : kBaseSets)
    if (set.map && !set.mesh) maps.insert(set.name);
  CHECK(maps == std::set<std::string_view>{"egress_of", "ingress_of", "node_of", "egress_of6",
                                           "ingress_of6"});
}

TEST_CASE("IPv6: frames: a closed pod without an IPv6 address gets and sends none") {
  Dual d;
  d.close_all();
  CHECK_FALSE(d.passes("frames", solicitation("tap", "vold")));
  CHECK_FALSE(d.passes("frames", solicitation("vold", "tap")));
  CHECK_FALSE(d.passes("frames", {.from = six(kC), .to = kAllNodes, .in = "tap", .out = "vold"}));
  CHECK_FALSE(d.passes("frames", {.from = six(kOld), .to = six(kC), .in = "vold", .out = "tap"}));
}

TEST_CASE("IPv6: frames: behind a router other addresses pass, but not its link-local one") {
  Dual d;
  d.n1().on_ports(d.world.now(), {{"vb", {kB, six(kB)}, true}});
  d.close_all();
  const IpAddr behind = ip("fd10::66");
  CHECK(d.passes("frames", {.from = six(kC), .to = behind, .in = "tap", .out = "vb"}));
  CHECK(d.passes("frames", {.from = behind, .to = six(kC), .in = "vb", .out = "tap"}));
  CHECK_FALSE(d.passes("frames", {.from = six(kC), .to = kLinkLocal, .in = "tap", .out = "vb"}));
  CHECK_FALSE(d.passes("frames", {.from = kLinkLocal, .to = six(kC), .in = "vb", .out = "tap"}));
}

TEST_CASE("IPv6: multicast: it passes unless that is switched off, and neighbours are found") {
  for (const bool multicast : {true, false}) {
    Dual d({.multicast = multicast});
    d.close_all();
    CHECK(d.world.connects({six(kA), ip("ff05::2"), 17, 53}) == multicast);
    CHECK(d.passes("frames", {.from = kLinkLocal, .to = kAllNodes, .in = "va", .out = "vb"}) ==
          multicast);
    CHECK(d.passes("frames", solicitation("va", "vb")));
  }
}

TEST_CASE("IPv6: own node: where it is restricted, so it is from a link-local address") {
  for (const bool open : {true, false}) {
    Dual d({.own_node_open = open});
    d.close_all();
    CHECK(d.ways(kA, d.world.host(0).bridge) == (open ? "46" : ""));
    CHECK(d.ways(d.world.host(0).bridge, kA) == "46");
    CHECK(d.passes("to_node", {.from = kLinkLocal, .to = kAllNodes, .in = "va"}) == open);
    CHECK_FALSE(d.passes("to_node", {.from = kLinkLocal, .to = ip("fd96::1"), .in = "va"}));
    CHECK(d.passes("to_node", solicitation("va", "weave")));
  }
}

TEST_CASE("IPv6: itself: a ClusterNetworkPolicy parts a pod from itself, a NetworkPolicy never") {
  Dual d;
  d.close_all();
  CHECK(d.ways(kB, kB) == "46");
  d.world.cluster_policy("c",
                         "{'tier':'Admin','priority':1,'subject':{'namespaces':{}},"
                         "'egress':[{'action':'Deny','to':[{'networks':['::/0']}]}]}");
  d.world.settle();
  CHECK(d.ways(kB, kB) == "4");
  CHECK(d.n1().forbids({six(kB), six(kB), 6, 80}));
  CHECK_FALSE(d.n1().forbids({kB, kB, 6, 80}));
}

TEST_CASE("IPv6: an address that only the guard knows is closed with its pod") {
  Dual d;
  d.n1().on_ports(d.world.now(), {{"vold", {kOld, six(kOld)}}});
  d.policy(ingress(pod_is("old"), "[" + from(pods(pod_is("c"))) + "]"));
  CHECK(d.passes("ingress", {.from = six(kC), .to = six(kOld)}));
  CHECK_FALSE(d.passes("ingress", {.from = six(kA), .to = six(kOld)}));
}

TEST_CASE("IPv6: saved state: both families come back, also from a version that saved one") {
  for (const bool older : {false, true}) {
    Dual d;
    const TimePoint now = d.world.now();
    const IpAddr second = ip("10.32.9.9");
    REQUIRE(d.n1().on_attached(now, {{"x", "b", ""}, "vb", {kB, six(kB)}}) == Readiness::ready);
    REQUIRE(d.n1().on_attached(now, {{"x", "b", ""}, "vb2", {second}}) == Readiness::ready);
    std::string saved = d.n1().save();
    for (std::size_t at = 0; older && (at = saved.find("fd10::", at)) != std::string::npos;)
      saved[at] = '?';  // which an older version passes over
    for (const bool server_away : {false, true}) {
      d.restart();
      d.n1().recall(saved);
      if (server_away) REQUIRE(d.n1().restore(now, saved).has_value());
      if (server_away && !older) CHECK(d.n1().save() == saved);
      d.world.pod(dual("b", kB, "n1"));
      for (const IpAddr& address : {kB, six(kB), second})
        CHECK(d.n1().pod_at(address) == "x/b");
      d.n1().on_detached(now, "vb");
      CHECK(d.n1().pod_at(six(kB)).empty());
    }
  }
}

TEST_CASE("IPv6: announcements: both forms count, and one that the server names is enough") {
  const auto news =
      parse_announced_pods(R"({"next":"1","pods":[{"uid":"d","namespace":"x","name":"d",)"
                           R"("addresses":["10.32.0.9","fd10::a20:9"]}]})");
  REQUIRE(news.has_value());
  Dual d;
  PodSpec pod{.name_space = "x", .name = "d", .node = "n2", .uid = "d"};
  d.world.pod(pod);
  d.n1().on_announced(d.world.now(), news->pods[0]);
  CHECK(d.n1().pod_at(ip("fd10::a20:9")) == "x/d");
  pod.address = "10.32.0.9";
  d.world.pod(pod);
  d.n1().on_announced(d.world.now(), news->pods[0]);
  CHECK(d.n1().summary().announced == 0);
  CHECK(d.n1().pod_at(ip("fd10::a20:9")).empty());
}

TEST_CASE("IPv6: words: an address chooses the family, and pods are asked about in both") {
  Dual d;
  d.b_lets_in("{'cidr':'0.0.0.0/0'}");
  const auto ask = [&](const char* source, const char* target) {
    return test_connection(d.world.cluster(), {}, source, target, "tcp/80");
  };
  const Answer both = ask("x/c", "x/b").value();
  CHECK(both.text ==
        "allowed\n"
        "egress of x/c: allowed, no policy says otherwise\n"
        "ingress of x/b: allowed, by x/p rule 1\n"
        "but over IPv6: denied\n"
        "egress of x/c: allowed, no policy says otherwise\n"
        "ingress of x/b: denied, isolated by x/p, and none allows it\n");
  CHECK(both.json["ipv6"]["allowed"] == false);
  CHECK(ask("x/c", "x/a")->text.find("IPv6") == std::string::npos);
  CHECK_FALSE(ask("x/old", "x/b")->json.contains("ipv6"));
  CHECK(ask("2001:db8::1", "x/b")->json["allowed"] == false);
  CHECK(ask("x/c", "FD10::10.32.0.3")->json["ingress"]["of"] == "x/b");
  CHECK(ask("2001:db8::1", "x/old").error().code == Errc::bad_value);
  CHECK(show_policies(d.world.cluster(), "x/b")
            ->text.starts_with("x/b on n1, 10.32.0.3, fd10::a20:3\n"));
}

}  // namespace ipv6_test
