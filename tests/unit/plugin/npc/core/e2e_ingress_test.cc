// SPDX-License-Identifier: Apache-2.0
// What Kubernetes' own end-to-end tests of NetworkPolicy check of ingress, each by the evaluator
// and by the rules of three nodes' kernels.
#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace e2e_ingress_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

using L = const Letter&;

TEST_CASE("e2e: ingress: without policies everybody reaches everybody") {
  Letters w;
  w.expect(80, [](L, L) { return true; });
  CHECK(w.world.host(0).kernel.list(false).inet_names.contains("ingress_of"));
  CHECK(w.world.host(0).kernel.element_count() == 0);
}

TEST_CASE("e2e: ingress: deny all of a namespace, by TCP, UDP and SCTP") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  for (Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::sctp}) {
    w.expect(
        80, [](L, L t) { return !t.in("x"); }, protocol);
  }
}

TEST_CASE("e2e: both: deny all in both directions") {
  Letters w;
  w.policy("x", "deny", "{'podSelector':{},'policyTypes':['Ingress','Egress']}");
  w.expect(80, [](L f, L t) { return !f.in("x") && !t.in("x"); });
}

TEST_CASE("e2e: ingress: from pods of the same namespace") {
  Letters w;
  w.policy("x", "from-b", ingress(pod_is("a"), "[" + from(pods(pod_is("b"))) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.is("x/b"); });
}

TEST_CASE("e2e: ingress: one pod is opened in a closed namespace") {
  Letters w;
  w.policy("x", "deny", ingress(kAll, "[]"));
  w.policy("x", "open-a", ingress(pod_is("a"), "[" + from(namespaces(kAll)) + "]"));
  w.expect(80, [](L, L t) { return !t.in("x") || t.is("x/a"); });
}

TEST_CASE("e2e: ingress: from pods of all namespaces") {
  Letters w;
  w.policy("x", "all", ingress(pod_is("a"), "[" + from(namespaces(kAll)) + "]"));
  w.expect(80, [](L, L) { return true; });
}

TEST_CASE("e2e: ingress: only from another namespace, by label or expression") {
  for (const std::string& selector :
       {ns_is("y"),
        std::string("{'matchExpressions':[{'key':'ns','operator':'In','values':['y']}]}")}) {
    Letters w;
    w.policy("x", "from-y", ingress(pod_is("a"), "[" + from(namespaces(selector)) + "]"));
    w.expect(80, [](L f, L t) { return !t.is("x/a") || f.in("y"); });
  }
}

TEST_CASE("e2e: ingress: pods by expression") {
  Letters w;
  const std::string b = "{'matchExpressions':[{'key':'pod','operator':'In','values':['b']}]}";
  w.policy("x", "from-b", ingress(pod_is("a"), "[" + from(pods(b)) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.is("x/b"); });
}

TEST_CASE("e2e: ingress: two entries of a list are an or") {
  Letters w;
  w.policy(
      "x", "or",
      ingress(pod_is("a"), "[" + from(namespaces(ns_not("x")) + "," + pods(pod_is("b"))) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || !f.in("x") || f.is("x/b"); });
}

TEST_CASE("e2e: ingress: both selectors in one entry are an and") {
  Letters w;
  w.policy("x", "and", ingress(pod_is("a"), "[" + from(both(ns_not("x"), pod_is("b"))) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || (!f.in("x") && f.pod == "b"); });
}

TEST_CASE("e2e: ingress: several values of both selectors") {
  Letters w;
  const std::string bc = "{'matchExpressions':[{'key':'pod','operator':'In','values':['b','c']}]}";
  w.policy("x", "and", ingress(pod_is("a"), "[" + from(both(ns_not("x"), bc)) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || (!f.in("x") && f.pod != "a"); });
}

TEST_CASE("e2e: ingress: any of several pod selectors") {
  Letters w;
  w.policy("x", "any",
           ingress(pod_is("a"), "[" + from(pods(pod_is("b")) + "," + pods(pod_is("c"))) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || (f.in("x") && f.pod != "a"); });
}

TEST_CASE("e2e: ingress: one pod of another namespace, by TCP, UDP and SCTP") {
  Letters w;
  w.policy("x", "one", ingress(pod_is("a"), "[" + from(both(ns_is("y"), pod_is("a"))) + "]"));
  for (Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::sctp}) {
    w.expect(
        80, [](L f, L t) { return !t.is("x/a") || f.is("y/a"); }, protocol);
  }
}

TEST_CASE("e2e: ingress: a port, and a second policy that adds another") {
  for (const std::string protocol : {"TCP", "UDP", "SCTP"}) {
    const Protocol number = *parse_protocol(protocol);
    Letters w;
    w.policy("x", "port-81",
             ingress(pod_is("a"), "[" + from(namespaces(ns_is("y")), port("81", protocol)) + "]"));
    w.expect(
        81, [](L f, L t) { return !t.is("x/a") || f.in("y"); }, number);
    w.expect(
        80, [](L, L t) { return !t.is("x/a"); }, number);
    w.policy("x", "port-80",
             ingress(pod_is("a"), "[" + from(namespaces(ns_is("y")), port("80", protocol)) + "]"));
    w.expect(
        80, [](L f, L t) { return !t.is("x/a") || f.in("y"); }, number);
  }
}

TEST_CASE("e2e: ingress: an empty rule allows everything") {
  Letters w;
  w.policy("x", "open", ingress(kAll, "[{}]"));
  w.expect(80, [](L, L) { return true; });
  w.expect(81, [](L, L) { return true; });
}

TEST_CASE("e2e: ingress: a named port") {
  Letters w;
  w.policy("x", "named", ingress(kAll, "[" + from("", port("serve-81-tcp")) + "]"));
  w.expect(81, [](L, L) { return true; });
  w.expect(80, [](L, L t) { return !t.in("x"); });
}

TEST_CASE("e2e: ingress: a named port from one namespace") {
  Letters w;
  w.policy("x", "named",
           ingress(pod_is("a"), "[" + from(namespaces(ns_is("y")), port("serve-80-tcp")) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.in("y"); });
  w.expect(81, [](L, L t) { return !t.is("x/a"); });
}

TEST_CASE("e2e: ingress: a policy that is updated") {
  Letters w;
  w.policy("x", "one", ingress(kAll, "[{}]"));
  w.expect(81, [](L, L) { return true; });
  w.policy("x", "one", ingress(kAll, "[]"));
  w.expect(81, [](L, L t) { return !t.in("x"); });
}

TEST_CASE("e2e: ingress: a namespace whose labels are updated") {
  Letters w;
  w.policy("x", "ns2",
           ingress(pod_is("a"), "[" + from(namespaces("{'matchLabels':{'ns2':'updated'}}")) + "]"));
  w.expect(80, [](L, L t) { return !t.is("x/a"); });
  w.label("y", "{'ns':'y','ns2':'updated'}");
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.in("y"); });
}

TEST_CASE("e2e: ingress: a pod whose labels are updated is let in") {
  Letters w;
  w.policy(
      "x", "pod2",
      ingress(pod_is("a"), "[" + from(pods("{'matchLabels':{'pod':'b','pod2':'updated'}}")) + "]"));
  w.expect(80, [](L, L t) { return !t.is("x/a"); });
  w.label("x", "b", "{'pod':'b','pod2':'updated'}");
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.is("x/b"); });
}

TEST_CASE("e2e: ingress: other namespaces are kept out") {
  Letters w;
  w.policy("x", "own", ingress(kAll, "[" + from(pods(kAll)) + "]"));
  w.expect(80, [](L f, L t) { return !t.in("x") || f.in("x"); });
}

TEST_CASE("e2e: ingress: a pod whose labels are updated is closed") {
  Letters w;
  w.policy("x", "isolated", ingress("{'matchLabels':{'target':'isolated'}}", "[]"));
  w.expect(80, [](L, L) { return true; });
  w.label("x", "a", "{'pod':'a','target':'isolated'}");
  w.expect(80, [](L, L t) { return !t.is("x/a"); });
}

TEST_CASE("e2e: ingress: any port of a protocol") {
  Letters w;
  w.policy("x", "tcp", ingress(pod_is("a"), "[" + from("", "{'protocol':'TCP'}") + "]"));
  w.expect(80, [](L, L) { return true; });
  w.expect(
      80, [](L, L t) { return !t.is("x/a"); }, Protocol::udp);
}

TEST_CASE("e2e: ingress: allow-all opens beside a policy for one port") {
  Letters w;
  w.policy("x", "port-80", ingress(pod_is("a"), "[" + from("", port("80")) + "]"));
  w.expect(81, [](L, L t) { return !t.is("x/a"); });
  w.policy("x", "open", ingress(kAll, "[{}]"));
  w.expect(81, [](L, L) { return true; });
}

TEST_CASE("e2e: ingress: SCTP is not TCP, and a policy for it isolates all the same") {
  Letters w;
  w.policy("x", "sctp", ingress(pod_is("a"), "[" + from("", port("81", "SCTP")) + "]"));
  w.expect(81, [](L, L t) { return !t.is("x/a"); });
  w.expect(
      81, [](L, L) { return true; }, Protocol::sctp);
  w.policy("x", "sctp", ingress(pod_is("a"), "[" + from("", port("80", "SCTP")) + "]"));
  w.expect(80, [](L, L t) { return !t.is("x/a"); });
}

TEST_CASE("e2e: ingress: a policy for UDP lets no TCP in") {
  Letters w;
  w.policy("x", "udp", ingress(pod_is("a"), "[" + from("", port("81", "UDP")) + "]"));
  w.expect(81, [](L, L t) { return !t.is("x/a"); });
}

TEST_CASE("e2e: ingress: namespaces by the label that all have") {
  Letters w;
  w.policy(
      "x", "by-name",
      ingress(pod_is("a"),
              "[" + from(namespaces("{'matchLabels':{'kubernetes.io/metadata.name':'y'}}")) + "]"));
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.in("y"); });
}

}  // namespace e2e_ingress_test
