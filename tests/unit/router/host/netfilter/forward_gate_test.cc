// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/core/forward_gate.h"

#include <doctest/doctest.h>

#include "router/host/linux/nft_language.h"
#include "router/host/netfilter/core/owned_filter.h"
#include "tests/unit/router/host/netfilter/weave_rules.h"

namespace weft::netfilter {
namespace {

IptablesTable filter(const std::string& policy, const std::string& rules,
                     const std::string& chains = "") {
  const std::string text = "*filter\n:FORWARD " + policy + " [0:0]\n" + chains + rules + "COMMIT\n";
  return parse_iptables_save(text).value()[0];
}

std::string plan(const IptablesTable& table) {
  return render_iptables(table, judge(iptables_gate(table).value(), "weave"), "weave");
}

constexpr const char* kIn =
    "-i weave -m comment --comment \"weft: pods of the bridge weave\" -j ACCEPT\n";
constexpr const char* kOut =
    "-o weave -m comment --comment \"weft: pods of the bridge weave\" -j ACCEPT\n";

std::string inserted(int place) {
  const std::string lead = "-I FORWARD " + std::to_string(place) + " ";
  return lead + kOut + lead + kIn;
}

TEST_CASE("forward gate: a chain that lets pass is left alone") {
  CHECK(plan(filter("ACCEPT", "-A FORWARD -i eth0 -j DROP\n")).empty());
}

TEST_CASE("forward gate: a policy that drops: the pair goes behind the last rule") {
  CHECK(plan(filter("DROP", "-A FORWARD -i docker0 -j ACCEPT\n")) ==
        "*filter\n" + inserted(2) + "COMMIT\n");
}

TEST_CASE("forward gate: a rule that rejects all: the pair goes in front of it") {
  CHECK(plan(filter("ACCEPT",
                    "-A FORWARD -i docker0 -j ACCEPT\n"
                    "-A FORWARD -m comment --comment \"no more\" -j REJECT --reject-with x\n"
                    "-A FORWARD -i eth0 -j ACCEPT\n")) == "*filter\n" + inserted(2) + "COMMIT\n");
}

TEST_CASE("forward gate: a jump, over two chains, to one that drops all is one that drops all") {
  const auto table = filter("ACCEPT",
                            "-A FORWARD -j last\n-A first -j DROP\n-A last -i eth0 -j ACCEPT\n"
                            "-A last -g first\n",
                            ":first - [0:0]\n:last - [0:0]\n");
  CHECK(plan(table) == "*filter\n" + inserted(1) + "COMMIT\n");
}

TEST_CASE("forward gate: an allow list in DOCKER-USER is never bypassed") {
  const std::string chain = ":DOCKER-USER - [0:0]\n";
  const std::string list =
      "-A FORWARD -j DOCKER-USER\n-A DOCKER-USER -i weave -j RETURN\n-A DOCKER-USER -j DROP\n";
  const std::string ours = std::string("-A FORWARD ") + kIn + "-A FORWARD " + kOut;
  CHECK(plan(filter("ACCEPT", list, chain)).empty());
  CHECK(plan(filter("DROP", list, chain)) == "*filter\n" + inserted(2) + "COMMIT\n");
  CHECK(plan(filter("DROP", list + ours, chain)).empty());
  CHECK(plan(filter("DROP", ours + list, chain)).ends_with(inserted(2) + "COMMIT\n"));
}

constexpr const char* kExemption =
    " -i weave -o weave -m comment --comment \"weft: pods of the bridge weave\" -j RETURN\n";

std::string exempt(const std::string& rules, std::string_view bridge = "weave") {
  return render_mesh_exemption(filter("DROP", rules, ":DOCKER-USER - [0:0]\n:list - [0:0]\n"),
                               bridge);
}

std::string exemption(const std::string& command) {
  return "*filter\n" + command + kExemption + "COMMIT\n";
}

TEST_CASE("forward gate: the mesh escapes only the final drop of DOCKER-USER") {
  const std::string some = "-A DOCKER-USER -d 10.32.0.9 -j DROP\n",
                    all = "-A DOCKER-USER -j DROP\n";
  const std::string ours = std::string("-A DOCKER-USER") + kExemption;
  CHECK(exempt("").empty());
  CHECK(exempt(some).empty());
  CHECK(exempt(some + all + "-A DOCKER-USER -j RETURN\n") == exemption("-I DOCKER-USER 2"));
  CHECK(exempt(some + ours + all).empty());
  CHECK(exempt(ours + some + all) ==
        exemption(std::string("-D DOCKER-USER") + kExemption + "-I DOCKER-USER 2"));
  CHECK(exempt(some + ours) == exemption("-D DOCKER-USER"));
  CHECK(exempt(ours + all, "") == exemption("-D DOCKER-USER"));
}

TEST_CASE("forward gate: an allow list for traffic within the mesh gets no exemption") {
  const auto after = [](const std::string& rule) {
    return exempt("-A DOCKER-USER " + rule + "\n-A DOCKER-USER -j DROP\n");
  };
  CHECK(after("-i weave -o weave -p tcp --dport 443 -j RETURN").empty());
  CHECK(after("-i weave -o weave -j list\n-A list -p tcp -j ACCEPT").empty());
  CHECK(after("-j list\n-A list -d 10.32.0.9 -i weave -o weave -j ACCEPT").empty());
  for (const char* other : {"! -i weave -o weave -p tcp -j RETURN", "-i weave ! -o weave -j RETURN",
                            "-i weave -o weave -p udp -j DROP"})
    CHECK(after(other) == exemption("-I DOCKER-USER 2"));
}

TEST_CASE("forward gate: a DOCKER-USER list that ignores the mesh drops its outbound traffic") {
  const auto drops = [](const std::string& rule, const std::string& last = "DROP") {
    const std::string rules = "-A DOCKER-USER " + rule + "\n-A DOCKER-USER -j " + last + "\n";
    return drops_outbound(filter("DROP", rules, ":DOCKER-USER - [0:0]\n:list - [0:0]\n"), "weave",
                          {*IpNet::parse("10.32.0.1/12")});
  };
  for (const char* rule :
       {"-i docker0 -j RETURN", "-s 192.168.2.0/24 -j RETURN", "-p tcp --dport 80 -j RETURN",
        "-i weave --ctstate RELATED,ESTABLISHED -j RETURN", "-i weave -o weave -j RETURN",
        "! -i weave -j RETURN", "! -s 10.0.0.0/8 -j RETURN", "-i weave -j LOG"}) {
    CAPTURE(rule);
    CHECK(drops(rule));
    CHECK_FALSE(drops(rule, "RETURN"));
  }
  for (const char* rule :
       {"-i weave -j RETURN", "-i weave ! -o weave -p tcp --dport 443 -j ACCEPT",
        "-i we+ -j RETURN", "! -i eth0 -j RETURN", "-s 10.0.0.0/8 -j RETURN", "-o eth0 -j RETURN",
        "-d 192.168.7.0/24 --ctstate NEW -j RETURN", "-j list\n-A list -i weave -j ACCEPT"}) {
    CAPTURE(rule);
    CHECK_FALSE(drops(rule));
  }
}

TEST_CASE("forward gate: traffic within the mesh is not logged as dropped") {
  const std::string end = "-A DOCKER-USER -j LOG\n-A DOCKER-USER -j DROP\n";
  CHECK(exempt("-A DOCKER-USER -p udp -j DROP\n" + end) == exemption("-I DOCKER-USER 2"));
  CHECK(exempt(std::string("-A DOCKER-USER") + kExemption + end).empty());
}

TEST_CASE("forward gate: an exemption undoes no explicit drop in a chain behind DOCKER-USER") {
  const std::string some = "-A DOCKER-USER -d 10.32.0.9 -j list\n",
                    all = "-A DOCKER-USER -j list\n";
  const std::string explicit_drop = "-A list -p udp -j DROP\n", last = "-A list -j DROP\n";
  CHECK(exempt(some + all + "-A list -j LOG\n" + last) == exemption("-I DOCKER-USER 2"));
  CHECK(exempt(all + explicit_drop + last) == exemption("-I list 2"));
  CHECK(exempt(all + explicit_drop + "-A list" + kExemption + last).empty());
  CHECK(exempt(some + all + explicit_drop + last).empty());
  CHECK(exempt(all + "-A list -j list\n" + last).empty());
}

TEST_CASE("forward gate: chains that jump to one another in a ring end the search") {
  const auto table =
      filter("ACCEPT", "-A FORWARD -j a\n-A a -j b\n-A b -j a\n", ":a - [0:0]\n:b - [0:0]\n");
  CHECK(plan(table).empty());
}

TEST_CASE("forward gate: the pair in its place is accepted and asks for nothing") {
  const auto table = filter("DROP", std::string("-A FORWARD ") + kIn + "-A FORWARD " + kOut);
  const GateVerdict verdict = judge(iptables_gate(table).value(), "weave");
  CHECK(verdict.accepted);
  CHECK(verdict.need == GateNeed::nothing);
}

TEST_CASE("forward gate: a pair behind what drops, half a pair, a third rule: made anew") {
  const std::string in = std::string("-A FORWARD ") + kIn;
  const std::string out = std::string("-A FORWARD ") + kOut;
  const std::string del_in = std::string("-D FORWARD ") + kIn;
  const std::string del_out = std::string("-D FORWARD ") + kOut;
  CHECK(plan(filter("ACCEPT", "-A FORWARD -j DROP\n" + in + out)) ==
        "*filter\n" + del_in + del_out + inserted(1) + "COMMIT\n");
  CHECK(plan(filter("DROP", "-A FORWARD -i a -j ACCEPT\n" + in)) ==
        "*filter\n" + del_in + inserted(2) + "COMMIT\n");
  CHECK(plan(filter("DROP", in + out + out)) ==
        "*filter\n" + del_in + del_out + del_out + inserted(1) + "COMMIT\n");
}

TEST_CASE("forward gate: an owner that does not drop any more: the pair is taken back") {
  const std::string pair = std::string("-A FORWARD ") + kIn + "-A FORWARD " + kOut;
  CHECK(plan(filter("ACCEPT", pair)) ==
        std::string("*filter\n-D FORWARD ") + kIn + "-D FORWARD " + kOut + "COMMIT\n");
}

TEST_CASE("forward gate: no chosen text of a rule reaches iptables-restore") {
  for (const std::string rule :
       {"-m comment --comment \"weft: pods of the bridge \n-A FORWARD -j DROP\n\" -j ACCEPT",
        R"(-i a -M/b -m comment --comment "weft: pods of the bridge a" -j ACCEPT)",
        R"(-i a;b -m comment --comment "weft: pods of the bridge a;b" -j ACCEPT)"}) {
    const std::string line = "-A FORWARD " + rule + "\n";
    CHECK(plan(filter("DROP", (line + "-A FORWARD -i a -j ACCEPT\n").append(line))) ==
          "*filter\n-D FORWARD 1\n-D FORWARD 2\n" + inserted(2) + "COMMIT\n");
  }
}

TEST_CASE("forward gate: a pair for another bridge is replaced") {
  const auto table =
      filter("DROP",
             "-A FORWARD -i b -m comment --comment \"weft: pods of the bridge b\" -j ACCEPT\n"
             "-A FORWARD -o b -m comment --comment \"weft: pods of the bridge b\" -j ACCEPT\n");
  const GateVerdict verdict = judge(iptables_gate(table).value(), "weave");
  CHECK(verdict.need == GateNeed::insert);
  CHECK(verdict.ours.size() == 2);
}

// Commands for the kernel, which must be of the language that we have.
std::string commands_for(const NftGate& gate) {
  const std::string text = render_nft(gate, judge(gate.gate, "weave"), "weave");
  if (const auto script = linux_net::compile_nft(text, 1); !script) FAIL(script.error().text);
  return text;
}

NftGate gate_of(const char* family, const char* table, const char* chain) {
  NftGate gate{.family = family, .table = table, .gate = {}};
  gate.gate.chain = chain;
  return gate;
}

GateRule jump_to(const char* chain) {
  return {.for_all = true, .jumps_to = chain, .handle = 3};
}

TEST_CASE("forward gate: nft: only foreign filters of IP are looked at") {
  CHECK(is_foreign_filter({"inet", "firewalld", "filter_FORWARD"}));
  CHECK(is_foreign_filter({"ip", "mine", "FORWARD"}));
  CHECK(is_foreign_filter({"ip", "kube-proxy", "service-2QRHZV4L-default/web/tcp/"}));
  CHECK_FALSE(is_foreign_filter({"ip", "filter", "FORWARD"}));
  CHECK_FALSE(is_foreign_filter({"ip", "weft", "forward"}));
  CHECK_FALSE(is_foreign_filter({"bridge", "b", "f"}));
  CHECK(is_foreign_filter({"ip6", "t", "f"}));
  CHECK_FALSE(is_foreign_filter({"ip6", "filter", "FORWARD"}));
}

TEST_CASE("forward gate: nft: a name that would leave its quotes is not written into a command") {
  CHECK_FALSE(is_foreign_filter({"ip", "t", "a\" accept\nflush table ip t"}));
  CHECK_FALSE(is_foreign_filter({"ip", "t\n", "a"}));
}

TEST_CASE("forward gate: nft: the pair goes in front of the jump to what rejects all") {
  NftGate gate = gate_of("inet", "firewalld", "filter_FORWARD");
  gate.gate.rules = {
      {"filter_FORWARD", {{.handle = 5}, {.for_all = true, .jumps_to = "zones", .handle = 6}}},
      {"zones", {{.for_all = true, .drops = true, .handle = 8}}}};
  const GateVerdict verdict = judge(gate.gate, "weave");
  CHECK(verdict.need == GateNeed::insert);
  CHECK(verdict.before == 1);
  CHECK(commands_for(gate) ==
        "insert rule inet \"firewalld\" \"filter_FORWARD\" handle 6 iifname \"weave\" accept "
        "comment \"weft: pods of the bridge weave\"\n"
        "insert rule inet \"firewalld\" \"filter_FORWARD\" handle 6 oifname \"weave\" accept "
        "comment \"weft: pods of the bridge weave\"\n");
}

TEST_CASE("forward gate: nft: behind the last rule a pair is added; one not needed is deleted") {
  NftGate gate = gate_of("ip", "t", "c");
  gate.gate.policy_drops = true;
  gate.gate.rules = {{"c", {{.handle = 5}}}};
  const std::string added = commands_for(gate);
  CHECK(added.find("add rule ip \"t\" \"c\" iifname \"weave\" accept") == 0);
  CHECK(added.find("handle") == std::string::npos);
  gate.gate.policy_drops = false;
  gate.gate.rules["c"].push_back({.comment = std::string(kOurComment) + "weave", .handle = 7});
  CHECK(commands_for(gate) == "delete rule ip \"t\" \"c\" handle 7\n");
}

TEST_CASE("forward gate: nft: of a table only the chains that all packets pass are read") {
  NftGate gate = gate_of("ip", "kube-proxy", "filter-forward");
  CHECK(next_chain(gate) == "filter-forward");
  SUBCASE("a jump under a condition, as kube-proxy's, leads nowhere that matters") {
    gate.gate.rules["filter-forward"] = {{.handle = 3}};
    CHECK_FALSE(next_chain(gate));
  }
  SUBCASE("one without is followed, to chains without rules too") {
    gate.gate.rules["filter-forward"] = {jump_to("a")};
    CHECK(next_chain(gate) == "a");
    gate.gate.rules["a"] = {jump_to("b")};
    CHECK(next_chain(gate) == "b");
    gate.gate.rules["b"];
    CHECK_FALSE(next_chain(gate));
    CHECK(judge(gate.gate, "weave").need == GateNeed::nothing);
  }
}

// The filter of firewalld 2.3: all zones are asked one after another, then all is rejected.
Gate firewalld() {
  return {.chain = "forward",
          .rules = {{"forward",
                     {{.comment = "ct state invalid drop"},
                      {.for_all = true, .jumps_to = "zones", .for_pods = true},
                      {.for_all = true, .drops = true, .for_pods = true}}},
                    {"zones",
                     {{.for_all = true, .jumps_to = "public", .for_pods = true},
                      {.for_all = true, .drops = true, .for_pods = true}}},
                    {"public", {}},
                    {"policy", {{.for_pods = true, .accepts = true}}}}};
}

TEST_CASE("forward gate: pods get out where a zone of the bridge's own lets them") {
  Gate gate = firewalld();
  CHECK_FALSE(lets_pods_out(gate));
  std::vector<GateRule>& zones = gate.rules["zones"];
  SUBCASE("to everywhere") {
    zones.insert(zones.begin(), {.jumps_to = "policy", .for_pods = true});
    CHECK(lets_pods_out(gate));
  }
  SUBCASE("to one another only") {
    zones.insert(zones.begin(), {.jumps_to = "policy", .for_pods = true, .to_bridge = true});
    CHECK_FALSE(lets_pods_out(gate));
  }
  SUBCASE("by what is left when the rules end") {
    gate.rules["forward"].clear();
    CHECK(lets_pods_out(gate));
    gate.policy_drops = true;
    CHECK_FALSE(lets_pods_out(gate));
  }
  SUBCASE("never, where chains jump to one another in a ring") {
    gate.rules["public"] = {{.for_all = true, .jumps_to = "zones", .for_pods = true}};
    CHECK_FALSE(lets_pods_out(gate));
  }
}

TEST_CASE("forward gate: a table with an owner: the advice has one command after another") {
  const std::string advice = advice_for_owned("firewalld", "weave");
  CHECK(advice.find("--zone=weave --add-interface=weave && firewall-cmd") != std::string::npos);
  CHECK(advice.find("trusted") == std::string::npos);
  CHECK(advice_for_owned("other", "weave").find("firewall-cmd") == std::string::npos);
}

}  // namespace
}  // namespace weft::netfilter
