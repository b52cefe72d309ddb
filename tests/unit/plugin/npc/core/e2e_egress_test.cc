// SPDX-License-Identifier: Apache-2.0
// What Kubernetes' own end-to-end tests of NetworkPolicy check of egress and of addresses.
#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace e2e_egress_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

using L = const Letter&;

namespace {

std::string block(const std::string& cidr, const std::string& except = "") {
  return "{'ipBlock':{'cidr':'" + cidr + "'" +
         (except.empty() ? "" : ",'except':['" + except + "']") + "}}";
}

}  // namespace

TEST_CASE("e2e: egress: a named port is that of the destination") {
  Letters w;
  w.policy("x", "named", egress(kAll, "[" + to("", port("serve-80-tcp")) + "]"));
  w.expect(80, [](L, L) { return true; });
  w.expect(81, [](L f, L) { return !f.in("x"); });
}

TEST_CASE("e2e: egress: denied to a pod, and to a namespace") {
  Letters w;
  w.policy("x", "deny", egress(pod_is("a"), "[]"));
  w.expect(80, [](L f, L) { return !f.is("x/a"); });
  w.policy("x", "deny", egress(kAll, "[]"));
  w.expect(80, [](L f, L) { return !f.in("x"); });
}

TEST_CASE("e2e: both: rules for both directions in one policy") {
  Letters w;
  w.policy("x", "both",
           "{'podSelector':" + pod_is("a") + ",'policyTypes':['Ingress','Egress'],'ingress':[" +
               from(pods(pod_is("b"))) + "],'egress':[" + to("", port("80")) + "]}");
  w.expect(80, [](L f, L t) { return !t.is("x/a") || f.is("x/b"); });
  w.expect(81, [](L f, L t) { return !f.is("x/a") && (!t.is("x/a") || f.is("x/b")); });
}

TEST_CASE("e2e: both: the server's consent does not make up for the client's rules") {
  Letters w;
  w.policy("x", "to-ya", egress(pod_is("a"), "[" + to(both(ns_is("y"), pod_is("a"))) + "]"));
  w.policy("y", "a-from-xa", ingress(pod_is("a"), "[" + from(both(ns_is("x"), pod_is("a"))) + "]"));
  w.policy("y", "b-from-xa", ingress(pod_is("b"), "[" + from(both(ns_is("x"), pod_is("a"))) + "]"));
  w.expect(80, [](L f, L t) {
    if (f.is("x/a")) return t.is("y/a");
    return !t.is("y/a") && !t.is("y/b");
  });
}

TEST_CASE("e2e: egress: to one pod of another namespace") {
  Letters w;
  w.policy("x", "to-ya", egress(pod_is("a"), "[" + to(both(ns_is("y"), pod_is("a"))) + "]"));
  w.expect(80, [](L f, L t) { return !f.is("x/a") || t.is("y/a"); });
}

TEST_CASE("e2e: egress: allow-all opens beside a policy for one port") {
  Letters w;
  w.policy("x", "port-80", egress(kAll, "[" + to("", port("80")) + "]"));
  w.expect(81, [](L f, L) { return !f.in("x"); });
  w.policy("x", "open", egress(kAll, "[{}]"));
  w.expect(81, [](L, L) { return true; });
}

TEST_CASE("e2e: both: deleted policies leave everything open") {
  Letters w;
  w.policy("x", "ingress", ingress(kAll, "[]"));
  w.policy("x", "egress", egress(kAll, "[]"));
  w.expect(80, [](L f, L t) { return !f.in("x") && !t.in("x"); });
  w.world.forget(Kind::network_policies, "x/ingress");
  w.world.forget(Kind::network_policies, "x/egress");
  w.expect(80, [](L, L) { return true; });
  // Nothing of them is left behind.
  for (auto& host : w.world.hosts()) {
    CHECK(host.kernel.element_count() == 0);
    for (const std::string& name : host.kernel.list(false).inet_names)
      CHECK((name.size() < 26 || name[0] == 'v'));
  }
}

TEST_CASE("e2e: egress: to an address") {
  Letters w;
  w.policy("x", "to-yb", egress(pod_is("a"), "[" + to(block("10.32.1.11/32")) + "]"));
  w.expect(80, [](L f, L t) { return !f.is("x/a") || t.is("y/b"); });
}

TEST_CASE("e2e: egress: exceptions of a block, whose host bits are set") {
  Letters w;
  w.policy("x", "block",
           egress(pod_is("a"), "[" + to(block("10.32.0.10/4", "10.32.0.11/32")) + "]"));
  w.expect(80, [](L f, L t) { return !f.is("x/a") || !t.is("x/b"); });
  // An exception is one of its own block only.
  w.policy("x", "to-xb", egress(pod_is("a"), "[" + to(block("10.32.0.11/32")) + "]"));
  w.expect(80, [](L, L) { return true; });
  w.world.forget(Kind::network_policies, "x/block");
  w.expect(80, [](L f, L t) { return !f.is("x/a") || t.is("x/b"); });
}

TEST_CASE("e2e: both: directions are independent") {
  Letters w;
  w.policy("x", "egress", egress(pod_is("a"), "[{}]"));
  w.expect(80, [](L, L) { return true; });
  w.policy("x", "ingress", ingress(pod_is("a"), "[]"));
  w.expect(80, [](L, L t) { return !t.is("x/a"); });
}

TEST_CASE("e2e: egress: not to a namespace, by the label that all have") {
  Letters w;
  w.policy("x", "not-y",
           egress(pod_is("a"),
                  "[" +
                      to(namespaces("{'matchExpressions':[{'key':'kubernetes.io/metadata.name',"
                                    "'operator':'NotIn','values':['y']}]}")) +
                      "]"));
  w.expect(80, [](L f, L t) { return !f.is("x/a") || !t.in("y"); });
}

}  // namespace e2e_egress_test
