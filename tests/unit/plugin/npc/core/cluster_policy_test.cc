// SPDX-License-Identifier: Apache-2.0
// ClusterNetworkPolicy: the API's 24 conformance tests, each under the name that it has there, and
// what becomes of rules that we do not understand.
#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/world.h"

namespace cluster_policy_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

namespace {

struct Ports {
  Protocol protocol;
  std::uint16_t first, second;  // both are served
};
constexpr Ports kTcp{Protocol::tcp, 80, 8080};
constexpr Ports kUdp{Protocol::udp, 53, 5353};
constexpr Ports kSctp{Protocol::sctp, 9003, 9005};
const std::vector<Ports> kAllPorts{kTcp, kUdp, kSctp};

enum class Way { in, out };
const std::vector<Way> kBoth{Way::in, Way::out};

const std::string kAnywhere = "{'networks':['0.0.0.0/0','::/0']}";
const std::string kNodes = "{'nodes':{'matchLabels':{'kubernetes.io/os':'linux'}}}";

std::string peer(const std::string& name_space) {
  return "{'namespaces':{'matchLabels':{'kubernetes.io/metadata.name':'" + name_space + "'}}}";
}

// The pods of a house, by their labels and those of their namespace.
std::string pods_of(const std::string& house) {
  const std::string label = "{'matchLabels':{'house':'" + house + "'}}";
  return "{'pods':{'namespaceSelector':" + label + ",'podSelector':" + label + "}}";
}

std::string protocol(Protocol protocol, const std::string& port) {
  return "{'" + std::string(to_string(protocol)) + "':{'destinationPort':" + port + "}}";
}

std::string number(int port) {
  return "{'number':" + std::to_string(port) + "}";
}

struct Rule {
  std::string action, peers;
  std::string protocols = {};
};

std::string list(const std::vector<Rule>& rules, Way way) {
  std::string out;
  for (const Rule& rule : rules) {
    out += (out.empty() ? "{'action':'" : ",{'action':'") + rule.action + "','" +
           (way == Way::in ? "from" : "to") + "':[" + rule.peers + "]" +
           (rule.protocols.empty() ? "" : ",'protocols':[" + rule.protocols + "]") + "}";
  }
  return out;
}

// Four namespaces with two pods each on two nodes. Policies are about "gold", and what they and the
// tests say holds in each of the given directions.
class Houses {
 public:
  explicit Houses(std::string tier, std::vector<Way> ways = {Way::in})
      : world(2), tier_(std::move(tier)), ways_(std::move(ways)) {
    int count = 0;
    for (const std::string name : {"gold", "green", "red", "blue"}) {
      ++count;
      label(name, name);
      for (int pod = 0; pod < 2; ++pod) {
        world.pod({.name_space = name,
                   .name = std::to_string(pod),
                   .address = "10.32." + std::to_string(count) + "." + std::to_string(pod + 1),
                   .node = "n" + std::to_string(pod + 1),
                   .labels = "{'house':'" + name + "'}",
                   .ports = "[{'name':'web','containerPort':80},"
                            "{'name':'dns','containerPort':53,'protocol':'UDP'}]"});
      }
    }
  }

  void label(const std::string& name_space, const std::string& house) {
    world.tell(Kind::namespaces, namespace_json(name_space, "{'house':'" + house + "'}"));
  }

  void policy(const std::vector<Rule>& rules, int priority = 10, const std::string& name = "rules",
              const std::string& tier = "") {
    std::string spec = "{'tier':'" + (tier.empty() ? tier_ : tier) +
                       "','priority':" + std::to_string(priority) + ",'subject':" + subject;
    for (Way way : ways_)
      spec += (way == Way::in ? ",'ingress':[" : ",'egress':[") + list(rules, way) + "]";
    world.cluster_policy(name, spec + "}");
  }

  // Between each pod of gold and each of the other house, or one of them ("red/0").
  void expect(const std::string& other, std::uint16_t port, Protocol protocol, bool may) {
    world.settle();
    std::vector<std::string> pods{other};
    if (!other.contains('/')) pods = {other + "/0", other + "/1"};
    for (const std::string mine : {"gold/0", "gold/1"}) {
      for (const std::string& theirs : pods) {
        for (Way way : ways_) {
          const bool does = way == Way::in ? world.connects(theirs, mine, port, protocol)
                                           : world.connects(mine, theirs, port, protocol);
          CHECK_MESSAGE(does == may, mine, way == Way::in ? " <- " : " -> ", theirs, " ",
                        to_string(protocol), "/", port);
        }
      }
    }
  }
  void expect(const std::string& other, bool may) {
    for (const Ports& ports : kAllPorts) {
      expect(other, ports.first, ports.protocol, may);
      expect(other, ports.second, ports.protocol, may);
    }
  }

  World world;
  std::string subject = peer("gold");

 private:
  std::string tier_;
  std::vector<Way> ways_;
};

// Rules that contradict one another, of which the first holds, until they change places.
void check_order(const std::string& tier, const std::vector<Way>& ways,
                 const std::vector<Ports>& served) {
  Houses w(tier, ways);
  std::string some;
  for (const Ports& ports : served)
    some += (some.empty() ? "" : ",") + protocol(ports.protocol, number(ports.first));
  std::vector<Rule> rules{{"Accept", peer("green")},   {"Deny", peer("green")},
                          {"Pass", peer("green")},     {"Deny", peer("red"), some},
                          {"Pass", peer("red"), some}, {"Accept", peer("blue"), some},
                          {"Deny", peer("blue")}};
  auto expect = [&](const std::string& other, bool first, bool second) {
    w.policy(rules);
    for (const Ports& ports : served) {
      w.expect(other, ports.first, ports.protocol, first);
      w.expect(other, ports.second, ports.protocol, second);
    }
  };
  expect("green", true, true);
  expect("blue", true, false);
  std::swap(rules[0], rules[1]);
  expect("green", false, false);
  expect("red", false, true);
  std::swap(rules[0], rules[2]);
  expect("green", true, true);
  std::swap(rules[3], rules[4]);
  expect("red", true, true);
}

void check_named_port(const std::string& tier, Way way, const std::string& name,
                      const Ports& ports) {
  Houses w(tier, {way});
  w.policy({{"Accept", peer("green"), "{'destinationNamedPort':'" + name + "'}"},
            {"Deny", peer("green")}});
  w.expect("green", ports.first, ports.protocol, true);
  w.expect("green", ports.second, ports.protocol, false);
  w.expect("green", ports.first, Protocol::sctp, false);  // the name is of one protocol
}

void check_networks(const std::string& tier) {
  Houses w(tier, {Way::out});
  w.subject = pods_of("gold");
  std::vector<Rule> rules{{"Accept", pods_of("red")}, {"Deny", kAnywhere}};
  w.policy(rules);
  w.expect("green", false);
  w.expect("blue", false);
  w.expect("red", true);
  w.label("red", "other");
  w.expect("red", false);
  w.label("red", "red");
  w.expect("red", true);
  rules.insert(rules.begin(), {"Accept", "{'networks':['10.32.2.1/32','10.32.4.1/32']}"});
  w.policy(rules);
  for (const std::string house : {"green", "blue"}) {
    w.expect(house + "/0", true);
    w.expect(house + "/1", false);
  }
}

struct PortCase {
  Protocol protocol;
  std::uint16_t port;
  bool open;
};

// Servers in the host's network, on the pod's own node as well as on the other.
void check_nodes(const std::string& tier, const std::vector<Rule>& rules,
                 const std::vector<PortCase>& cases) {
  Houses w(tier, {Way::out});
  w.policy(rules);
  w.world.settle();
  for (const auto& host : w.world.hosts()) {
    for (const PortCase& wanted : cases) {
      const bool does = w.world.connects({.from = w.world.address_of("gold/0"),
                                          .to = host.address,
                                          .protocol = static_cast<std::uint8_t>(wanted.protocol),
                                          .port = wanted.port});
      CHECK_MESSAGE(does == wanted.open, host.name, " ", to_string(wanted.protocol), "/",
                    wanted.port);
    }
  }
}

}  // namespace

TEST_CASE("conformance: CNPAdminTierIngressTCP") {
  check_order("Admin", {Way::in}, {kTcp});
}
TEST_CASE("conformance: CNPAdminTierIngressUDP") {
  check_order("Admin", {Way::in}, {kUdp});
}
TEST_CASE("conformance: CNPAdminTierIngressSCTP") {
  check_order("Admin", {Way::in}, {kSctp});
}
TEST_CASE("conformance: CNPAdminTierEgressTCP") {
  check_order("Admin", {Way::out}, {kTcp});
}
TEST_CASE("conformance: CNPAdminTierEgressUDP") {
  check_order("Admin", {Way::out}, {kUdp});
}
TEST_CASE("conformance: CNPAdminTierEgressSCTP") {
  check_order("Admin", {Way::out}, {kSctp});
}
TEST_CASE("conformance: CNPAdminTierGress") {
  check_order("Admin", kBoth, kAllPorts);
}
TEST_CASE("conformance: CNPBaselineTierIngressTCP") {
  check_order("Baseline", {Way::in}, {kTcp});
}
TEST_CASE("conformance: CNPBaselineTierIngressUDP") {
  check_order("Baseline", {Way::in}, {kUdp});
}
TEST_CASE("conformance: CNPBaselineTierIngressSCTP") {
  check_order("Baseline", {Way::in}, {kSctp});
}
TEST_CASE("conformance: CNPBaselineTierEgressTCP") {
  check_order("Baseline", {Way::out}, {kTcp});
}
TEST_CASE("conformance: CNPBaselineTierEgressUDP") {
  check_order("Baseline", {Way::out}, {kUdp});
}
TEST_CASE("conformance: CNPBaselineTierEgressSCTP") {
  check_order("Baseline", {Way::out}, {kSctp});
}
TEST_CASE("conformance: CNPBaselineTierGress") {
  check_order("Baseline", kBoth, kAllPorts);
}

TEST_CASE("conformance: CNPAdminTierIngressNamedPort") {
  check_named_port("Admin", Way::in, "dns", kUdp);
}
TEST_CASE("conformance: CNPAdminTierEgressNamedPort") {
  check_named_port("Admin", Way::out, "web", kTcp);
}
TEST_CASE("conformance: CNPBaselineTierIngressNamedPort") {
  check_named_port("Baseline", Way::in, "web", kTcp);
}
TEST_CASE("conformance: CNPBaselineTierEgressNamedPort") {
  check_named_port("Baseline", Way::out, "dns", kUdp);
}

TEST_CASE("conformance: CNPAdminTierEgressInlineCIDRPeers") {
  check_networks("Admin");
}
TEST_CASE("conformance: CNPBaselineTierEgressInlineCIDRPeers") {
  check_networks("Baseline");
}

TEST_CASE("conformance: CNPAdminTierEgressNodePeers") {
  check_nodes("Admin",
              {{"Accept", kNodes, protocol(Protocol::tcp, number(34345))},
               {"Pass", kNodes, protocol(Protocol::udp, number(34347))},
               {"Deny", pods_of("red") + "," + kNodes + "," + kAnywhere}},
              {{Protocol::tcp, 34345, true},
               {Protocol::udp, 34347, true},
               {Protocol::tcp, 34346, false},
               {Protocol::udp, 34349, false},
               {Protocol::sctp, 34351, false}});
}

TEST_CASE("conformance: CNPBaselineTierEgressNodePeers") {
  const std::string range = "{'range':{'start':34345,'end':34346}}";
  check_nodes(
      "Baseline",
      {{"Accept", kNodes, protocol(Protocol::tcp, range)}, {"Deny", kNodes + "," + kAnywhere}},
      {{Protocol::tcp, 34345, true},
       {Protocol::tcp, 34346, true},
       {Protocol::tcp, 34347, false},
       {Protocol::udp, 34349, false},
       {Protocol::sctp, 34351, false}});
}

TEST_CASE("conformance: CNPAdminTierPriorityField") {
  Houses w("Admin", kBoth);
  w.subject = pods_of("gold");
  w.policy({{"Deny", pods_of("red")}}, 50, "deny");
  w.policy({{"Pass", pods_of("red")}}, 60, "pass");
  w.policy({{"Accept", pods_of("red")}}, 10, "default", "Baseline");
  w.expect("red", false);
  w.policy({{"Pass", pods_of("red")}}, 40, "pass");
  w.expect("red", true);
}

TEST_CASE("conformance: CNPAdminTierIntegration") {
  Houses w("Admin", kBoth);
  const std::string red = "[{'namespaceSelector':{'matchLabels':{'house':'red'}}}]";
  w.world.policy("gold", "red",
                 "{'podSelector':null,'policyTypes':['Ingress','Egress'],'ingress':[{'from':" +
                     red + "}],'egress':[{'to':" + red + "}]}");
  w.policy({{"Deny", peer("red")}}, 10, "admin");
  w.policy({{"Deny", peer("red")}}, 10, "default", "Baseline");
  w.expect("red", false);
  w.policy({{"Pass", peer("red")}}, 10, "admin");
  w.expect("red", true);
  w.world.forget(Kind::network_policies, "gold/red");
  w.expect("red", false);  // the baseline's turn
  w.world.forget(Kind::cluster_network_policies, "default");
  w.expect("red", true);
}

TEST_CASE("CNPAdminTierHairpin: a pod that reaches itself through a Service is judged, too") {
  for (const std::string tier : {"Admin", "Baseline"}) {
    CAPTURE(tier);
    Houses w(tier, kBoth);
    const auto expect = [&](std::uint16_t port, bool may) {
      w.world.settle();
      CHECK(w.world.connects("gold/0", "gold/0", port) == may);
    };
    expect(80, true);
    w.policy({{"Deny", peer("gold"), protocol(Protocol::tcp, number(80))}});
    expect(80, false);
    expect(8080, true);
    // One that closes the pod does not part it from itself, and takes the baseline's turn.
    w.world.policy("gold", "closed",
                   "{'podSelector':{},'policyTypes':['Ingress','Egress'],'ingress':[]}");
    expect(8080, true);
    expect(80, tier == "Baseline");
    w.world.forget(Kind::cluster_network_policies, "rules");
    expect(80, true);
  }
}

TEST_CASE("cluster policy: unknown: a peer of another CRD version fails closed") {
  Houses w("Admin");
  w.policy({{"Accept", "{'galaxies':{}}"}});
  w.policy({{"Deny", peer("green")}}, 20, "other");
  w.expect("green", 80, Protocol::tcp, false);  // it accepts nothing
  w.expect("red", 80, Protocol::tcp, true);
  for (const std::string action : {"Deny", "Pass"}) {
    w.policy({{action, "{'galaxies':{}}"}});
    w.expect("red", 80, Protocol::tcp, false);
  }
  const auto& notices = w.world.host(0).notices;
  REQUIRE(notices.size() == 2);  // to deny and to pass mean the same then
  CHECK(notices[0].cluster_wide);
  CHECK(notices[0].reason == "PolicyNotUnderstood");
  CHECK(notices[0].text.find("galaxies") != std::string::npos);
  CHECK(w.world.host(0).policy->summary().unsupported == 2);
}

TEST_CASE("cluster policy: unknown: one whose subject is not understood concerns nobody") {
  Houses w("Admin");
  w.subject = "{'galaxies':{}}";
  w.policy({{"Deny", peer("red")}});
  w.expect("red", 80, Protocol::tcp, true);
  CHECK(w.world.host(0).notices.size() == 1);
}

}  // namespace cluster_policy_test
