// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/plugin/npc/core/letters.h"

#include <doctest/doctest.h>

namespace weft::npc::test {

namespace {

constexpr const char* kSpaces = "xyz";
constexpr const char* kPods = "abc";

std::string served_ports() {
  std::string out;
  for (const std::string number : {"80", "81"}) {
    for (const std::string protocol : {"tcp", "udp", "sctp"}) {
      const std::string upper = protocol == "tcp" ? "TCP" : protocol == "udp" ? "UDP" : "SCTP";
      out += (out.empty() ? "" : ",") + ("{'name':'serve-" + number + "-" + protocol) +
             "','containerPort':" + number + ",'protocol':'" + upper + "'}";
    }
  }
  return "[" + out + "]";
}

std::string rule(const std::string& field, const std::string& peers, const std::string& ports) {
  std::string out;
  if (!peers.empty()) out += "'" + field + "':[" + peers + "]";
  if (!ports.empty()) out += (out.empty() ? "" : ",") + ("'ports':[" + ports + "]");
  return "{" + out + "}";
}

}  // namespace

Letters::Letters(NodePolicyOptions options) : world(3, std::move(options)) {
  for (int i = 0; i < 3; ++i) {
    const std::string name_space(1, kSpaces[i]);
    label(name_space, "{'ns':'" + name_space + "'}");
    for (int j = 0; j < 3; ++j) {
      const std::string pod(1, kPods[j]);
      label(name_space, pod, "{'pod':'" + pod + "'}");
    }
  }
}

void Letters::label(const std::string& name_space, const std::string& pod,
                    const std::string& labels) {
  const int i = name_space[0] - 'x', j = pod[0] - 'a';
  world.pod({.name_space = name_space,
             .name = pod,
             .address = "10.32." + std::to_string(i) + "." + std::to_string(10 + j),
             .node = "n" + std::to_string(1 + (i + j) % 3),
             .labels = labels,
             .ports = served_ports()});
}

void Letters::label(const std::string& name_space, const std::string& labels) {
  world.tell(Kind::namespaces, namespace_json(name_space, labels));
}

void Letters::expect(std::uint16_t port, const Expected& expected, Protocol protocol) {
  world.settle();
  for (int from = 0; from < 9; ++from) {
    for (int to = 0; to < 9; ++to) {
      const Letter source{std::string(1, kSpaces[from / 3]), std::string(1, kPods[from % 3])};
      const Letter target{std::string(1, kSpaces[to / 3]), std::string(1, kPods[to % 3])};
      const bool may = from == to || expected(source, target);
      CHECK_MESSAGE(world.connects(source.key(), target.key(), port, protocol) == may, source.key(),
                    " -> ", target.key(), " ", to_string(protocol), "/", port,
                    may ? " must pass" : " must not pass");
    }
  }
}

void Letters::probe() {
  world.settle();
  for (int from = 0; from < 9; ++from) {
    for (int to = 0; to < 9; ++to) {
      const std::string source{kSpaces[from / 3], '/', kPods[from % 3]};
      const std::string target{kSpaces[to / 3], '/', kPods[to % 3]};
      for (Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::sctp}) {
        for (std::uint16_t port : {std::uint16_t{80}, std::uint16_t{81}})
          world.connects(source, target, port, protocol);
      }
    }
  }
}

std::string pod_is(const std::string& pod) {
  return "{'matchLabels':{'pod':'" + pod + "'}}";
}
std::string ns_is(const std::string& name_space) {
  return "{'matchLabels':{'ns':'" + name_space + "'}}";
}
std::string ns_not(const std::string& name_space) {
  return "{'matchExpressions':[{'key':'ns','operator':'NotIn','values':['" + name_space + "']}]}";
}
std::string ingress(const std::string& selector, const std::string& rules) {
  return "{'podSelector':" + selector + ",'policyTypes':['Ingress'],'ingress':" + rules + "}";
}
std::string egress(const std::string& selector, const std::string& rules) {
  return "{'podSelector':" + selector + ",'policyTypes':['Egress'],'egress':" + rules + "}";
}
std::string from(const std::string& peers, const std::string& ports) {
  return rule("from", peers, ports);
}
std::string to(const std::string& peers, const std::string& ports) {
  return rule("to", peers, ports);
}
std::string port(const std::string& number_or_name, const std::string& protocol) {
  const bool number = number_or_name.find_first_not_of("0123456789") == std::string::npos;
  const std::string value = number ? number_or_name : "'" + number_or_name + "'";
  return "{'protocol':'" + protocol + "','port':" + value + "}";
}
std::string pods(const std::string& selector) {
  return "{'podSelector':" + selector + "}";
}
std::string namespaces(const std::string& selector) {
  return "{'namespaceSelector':" + selector + "}";
}
std::string both(const std::string& of_namespaces, const std::string& of_pods) {
  return "{'namespaceSelector':" + of_namespaces + ",'podSelector':" + of_pods + "}";
}

}  // namespace weft::npc::test
