// SPDX-License-Identifier: Apache-2.0
// What `weave policy` answers.
#include "plugin/npc/core/policy_words.h"

#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace policy_words_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

namespace {

const char* const kAdmin =
    "{'tier':'Admin','priority':1,'subject':{'namespaces':{}},"
    "'ingress':[{'action':'Accept','from':[{'namespaces':{}}]}]}";
const char* const kBaseline =
    "{'tier':'Baseline','priority':1,'subject':{'namespaces':{}},"
    "'ingress':[{'action':'Deny','from':[{'namespaces':{}}]}]}";

}  // namespace

TEST_CASE("policy words: show: who isolates a pod, and what is let through") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.policy("x", "web",
           ingress(pod_is("a"),
                   "[" +
                       from(pods(pod_is("b")) + "," + namespaces(kAll) +
                                ",{'ipBlock':{'cidr':'10.0.0.0/8','except':['10.1.0.0/16']}}",
                            port("80") + "," + port("http")) +
                       "]"));
  const auto answer = show_policies(w.world.cluster(), "x/a");
  REQUIRE(answer.has_value());
  CHECK(
      answer->text ==
      "x/a on n1, 10.32.0.10\n"
      "ingress: isolated, denied unless allowed by: x/deny, x/web\n"
      "  x/web rule 1: accept tcp/80, port http (tcp) from pods with pod=b in namespace x, or pods "
      "in all namespaces, or 10.0.0.0/8 except 10.1.0.0/16\n"
      "egress: not isolated, no policy applies\n");
  CHECK(answer->json["ingress"]["isolated"] == true);
  CHECK(answer->json["ingress"]["rules"][0]["ports"][0] == "tcp/80");
  CHECK(answer->json["egress"]["policies"].empty());
  CHECK_FALSE(show_policies(w.world.cluster(), "x/nobody").has_value());
}

TEST_CASE("policy words: show: an administrator's policies are not among those that isolate") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.world.tell(Kind::cluster_network_policies, policy_json("", "first", kAdmin));
  w.world.tell(Kind::cluster_network_policies, policy_json("", "last", kBaseline));
  const auto closed = show_policies(w.world.cluster(), "x/a");
  REQUIRE(closed.has_value());
  CHECK(closed->text ==
        "x/a on n1, 10.32.0.10\n"
        "ingress: isolated, denied unless allowed by: x/deny; evaluated first: cnp/first\n"
        "  cnp/first rule 1: accept every protocol from pods in all namespaces\n"
        "egress: not isolated, no policy applies\n");
  const auto open = show_policies(w.world.cluster(), "y/a");
  REQUIRE(open.has_value());
  CHECK(open->text.find("ingress: not isolated, allowed unless denied by: cnp/first, cnp/last\n") !=
        std::string::npos);
}

TEST_CASE("policy words: test: the verdict, and what decided at either end") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.policy("x", "from-b", ingress(pod_is("a"), "[" + from(pods(pod_is("b"))) + "]"));
  auto ask = [&](const char* from, const char* to, const char* what) {
    return test_connection(w.world.cluster(), {}, from, to, what);
  };
  CHECK(ask("y/a", "x/a", "tcp/80")->text ==
        "denied\n"
        "egress of y/a: allowed, no policy says otherwise\n"
        "ingress of x/a: denied, isolated by x/deny, x/from-b, and none allows it\n");
  CHECK(ask("x/b", "x/a", "icmp")->text ==
        "allowed\n"
        "egress of x/b: allowed, no policy says otherwise\n"
        "ingress of x/a: allowed, by x/from-b rule 1\n");
  CHECK(ask("8.8.8.8", "10.32.0.10", "udp/53")->json["allowed"] == false);
  CHECK(ask("8.8.8.8", "10.32.0.10", "udp/53")->json["ingress"]["of"] == "x/a");
  for (const char* wrong : {"80", "tcp", "tcp/0", "tcp/65536", "http/80", "tcp/80/1", ""})
    CHECK_MESSAGE(ask("x/a", "x/b", wrong).error().code == Errc::bad_value, wrong);
  CHECK(ask("x/q", "x/b", "tcp/80").error().code == Errc::not_found);
}

}  // namespace policy_words_test
