// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/plugin/npc/core/cases.h"

#include "tests/unit/plugin/npc/core/letters.h"

namespace weft::npc::test {

namespace {

using Texts = std::vector<std::string>;

Change policy(const std::string& name_space, const std::string& name, const std::string& spec) {
  return {.key = name_space + "/" + name, .object = policy_json(name_space, name, spec)};
}

std::string one_way(bool in, const std::string& selector, const std::string& rules) {
  return in ? ingress(selector, rules) : egress(selector, rules);
}

std::string rule(bool in, const std::string& peers, const std::string& ports) {
  return "[" + (in ? from(peers, ports) : to(peers, ports)) + "]";
}

std::string way(bool in) {
  return in ? "ingress" : "egress";
}

// None of them, each, and each pair.
Texts choices(const Texts& all) {
  Texts out{""};
  for (std::size_t i = 0; i < all.size(); ++i) {
    out.push_back(all[i]);
    for (std::size_t j = i + 1; j < all.size(); ++j)
      out.push_back(all[i] + "," + all[j]);
  }
  return out;
}

void add_targets(std::vector<Case>& out) {
  const std::string closed = ",'policyTypes':['Ingress','Egress']}";
  const Texts selectors{kAll, pod_is("a"), pod_is("nobody"),
                        "{'matchExpressions':[{'key':'pod','operator':'In','values':['a','b']}]}"};
  for (const std::string& selector : selectors) {
    out.push_back(
        {"target " + selector, {{policy("x", "p", "{'podSelector':" + selector + closed)}}});
  }
  out.push_back(
      {"target in another namespace", {{policy("y", "p", "{'podSelector':{}" + closed)}}});
  Case everywhere{"target everywhere", {{}}};
  for (const std::string name_space : {"x", "y", "z"})
    everywhere.steps[0].push_back(policy(name_space, "p", "{'podSelector':{}" + closed));
  out.push_back(std::move(everywhere));
}

void add_peers(std::vector<Case>& out) {
  const Texts peers{
      pods(kAll),
      pods(pod_is("a")),
      pods("{'matchExpressions':[{'key':'pod','operator':'NotIn','values':['a']}]}"),
      namespaces(kAll),
      namespaces(ns_is("y")),
      namespaces(ns_not("y")),
      both(ns_is("y"), pod_is("b")),
      both(kAll, pod_is("c")),
      "{'ipBlock':{'cidr':'10.32.1.10/24'}}",
      "{'ipBlock':{'cidr':'10.32.0.0/14','except':['10.32.0.11/32','10.32.2.0/24']}}"};
  for (bool in : {true, false}) {
    for (const std::string& chosen : choices(peers)) {
      out.push_back({way(in) + " peers [" + chosen + "]",
                     {{policy("x", "p", one_way(in, pod_is("a"), rule(in, chosen, "")))}}});
    }
  }
}

void add_ports(std::vector<Case>& out) {
  const Texts ports{
      "{'protocol':'TCP'}",        port("80"),         port("serve-81-tcp"),      port("81", "UDP"),
      port("serve-80-udp", "UDP"), port("80", "SCTP"), "{'port':80,'endPort':81}"};
  Texts all = choices(ports);
  for (const std::string more :
       {"{'protocol':'SCTP'}", "{'port':'nobody'}", "{'port':'serve-80-udp'}",
        "{'port':81,'endPort':65535}", "{'port':79,'endPort':80,'protocol':'UDP'}",
        "{'port':'serve-81-sctp','protocol':'SCTP'}"}) {
    all.push_back(more);
  }
  for (bool in : {true, false}) {
    for (const std::string& chosen : all) {
      out.push_back({way(in) + " ports [" + chosen + "]",
                     {{policy("x", "p", one_way(in, kAll, rule(in, "", chosen)))}}});
    }
  }
}

// Two policies that say different things of the same pods.
void add_conflicts(std::vector<Case>& out) {
  for (bool in : {true, false}) {
    const std::string from_y = rule(in, namespaces(ns_is("y")), "");
    const std::string port_80 = rule(in, "", port("80"));
    const std::vector<std::pair<std::string, std::string>> pairs{
        {"[]", "[{}]"},
        {"[]", port_80},
        {"[{}]", port_80},
        {from_y, "[]"},
        {from_y, rule(in, namespaces(ns_is("z")), "")},
        {from_y, port_80},
        {rule(in, namespaces(ns_is("y")), port("80")),
         rule(in, namespaces(ns_is("y")), port("81"))},
        {port_80, rule(in, "", port("serve-80-tcp"))}};
    for (const auto& [first, second] : pairs) {
      out.push_back({way(in) + " " + first + " and " + second,
                     {{policy("x", "p", one_way(in, kAll, first)),
                       policy("x", "q", one_way(in, pod_is("a"), second))}}});
    }
  }
}

void add_actions(std::vector<Case>& out) {
  const Change deny = policy("x", "p", ingress(kAll, "[]"));
  const Change from_new =
      policy("x", "p",
             ingress(kAll, "[" + from(both("{'matchLabels':{'new':'yes'}}", kAll)) + "," +
                               from(pods("{'matchLabels':{'new':'yes'}}")) + "]"));
  const Change labelled{Kind::namespaces, "y", namespace_json("y", "{'ns':'y','new':'yes'}")};
  const Change pod{Kind::pods, "x/b",
                   pod_json({.name_space = "x",
                             .name = "b",
                             .address = "10.32.0.11",
                             .node = "n2",
                             .labels = "{'pod':'b','new':'yes'}"})};
  out.push_back({"a policy is made", {{}, {deny}}});
  out.push_back({"a policy is rewritten", {{deny}, {policy("x", "p", ingress(kAll, "[{}]"))}}});
  out.push_back({"a policy is deleted", {{deny}, {{.key = "x/p"}}}});
  out.push_back({"a namespace gets a label", {{from_new}, {labelled}}});
  out.push_back({"a pod gets a label", {{from_new}, {pod}}});
  out.push_back({"labels go again",
                 {{from_new, labelled, pod},
                  {{Kind::namespaces, "y", namespace_json("y", "{'ns':'y'}")},
                   {Kind::pods, "x/b",
                    pod_json({.name_space = "x",
                              .name = "b",
                              .address = "10.32.0.11",
                              .node = "n2",
                              .labels = "{'pod':'b'}"})}}}});
}

void add_recipes(std::vector<Case>& out) {
  const std::string x_or_y =
      "{'matchExpressions':[{'key':'kubernetes.io/metadata.name','operator':'In',"
      "'values':['x','y']}]}";
  for (bool in : {true, false}) {
    out.push_back({way(in) + " by the label that all namespaces have",
                   {{policy("x", "p", one_way(in, kAll, rule(in, namespaces(x_or_y), "")))}}});
    out.push_back({way(in) + " nothing", {{policy("x", "p", one_way(in, kAll, "[]"))}}});
    out.push_back({way(in) + " everything", {{policy("x", "p", one_way(in, kAll, "[{}]"))}}});
    out.push_back(
        {way(in) + " nothing to one pod", {{policy("x", "p", one_way(in, pod_is("a"), "[]"))}}});
    out.push_back({way(in) + " everything to one pod",
                   {{policy("x", "p", one_way(in, pod_is("a"), "[{}]"))}}});
  }
}

// As people write them for real clusters.
void add_examples(std::vector<Case>& out) {
  const std::string deny = "{'podSelector':{},'policyTypes':['Ingress','Egress']}";
  const std::string dns = egress(kAll, "[" + to("", port("80", "UDP") + "," + port("80")) + "]");
  const std::string inside = ingress(kAll, "[" + from(pods(kAll)) + "]");
  const std::string web = ingress(pod_is("a"), "[" + from(namespaces(kAll), port("80")) + "]");
  const std::string monitoring = from(both(ns_is("z"), pod_is("b")), port("81"));
  const std::vector<std::pair<std::string, std::vector<Change>>> all{
      {"default deny", {policy("x", "deny", deny)}},
      {"default deny with DNS", {policy("x", "deny", deny), policy("x", "dns", dns)}},
      {"a namespace of its own", {policy("x", "inside", inside)}},
      {"tenants",
       {policy("x", "in", inside), policy("y", "in", inside), policy("z", "in", inside)}},
      {"web behind default deny", {policy("x", "deny", deny), policy("x", "web", web)}},
      {"both ends closed, both let it pass",
       {policy("x", "deny", deny), policy("x", "web", web), policy("y", "out", dns)}},
      {"monitoring",
       {policy("x", "in", inside), policy("x", "m", ingress(kAll, "[" + monitoring + "]"))}},
      {"egress to outside only",
       {policy("x", "out",
               egress(kAll, "[" + to("{'ipBlock':{'cidr':'0.0.0.0/0','except':['10.0.0.0/8']}}") +
                                "]"))}},
      {"a database of one client",
       {policy("y", "db",
               ingress(pod_is("c"), "[" + from(both(ns_is("x"), pod_is("a")), port("81")) + "]"))}},
      {"several rules",
       {policy("x", "r", ingress(kAll, "[" + monitoring + "," + from(pods(pod_is("a"))) + "]"))}},
  };
  for (const auto& [name, changes] : all)
    out.push_back({name, {changes}});
}

}  // namespace

std::vector<Case> policy_cases() {
  std::vector<Case> out;
  add_targets(out);
  add_peers(out);
  add_ports(out);
  add_conflicts(out);
  add_actions(out);
  add_recipes(out);
  add_examples(out);
  return out;
}

}  // namespace weft::npc::test
