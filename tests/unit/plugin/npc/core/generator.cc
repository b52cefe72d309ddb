// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/plugin/npc/core/generator.h"

namespace weft::npc::test {

NodePolicyOptions Generator::options() {
  return {.own_node_open = chance(70), .multicast = chance(70)};
}

std::string Generator::list(std::uint64_t max, std::string (Generator::*item)()) {
  std::string out;
  for (std::uint64_t i = rng_.below(max + 1); i > 0; --i)
    out += (out.empty() ? "" : ",") + (this->*item)();
  return "[" + out + "]";
}

std::string Generator::labels() {
  std::string out;
  for (const std::string key : {"k1", "k2", "k3"}) {
    if (chance(60)) out += (out.empty() ? "'" : ",'") + key + "':'" + pick("v1", "v2", "v3") + "'";
  }
  return "{" + out + "}";
}

std::string Generator::requirement() {
  const std::string key = "{'key':'" + pick("k1", "k2", "k3") + "','operator':";
  if (chance(40)) return key + pick("'Exists'}", "'DoesNotExist'}");
  return key + pick("'In'", "'NotIn'") + ",'values':['v1'" + pick("", ",'v2'") + "]}";
}

std::string Generator::selector() {
  if (chance(30)) return "{}";
  if (chance(50)) return "{'matchLabels':" + labels() + "}";
  return "{'matchExpressions':" + list(2, &Generator::requirement) + "}";
}

std::string Generator::number() {
  return pick("80", "81", "53", "8000");
}

std::string Generator::address() {
  if (chance(20)) return "10.33." + pick("1", "2") + "." + pick("1", "2", "3");
  return "10.32." + std::to_string(rng_.below(2)) + "." + std::to_string(1 + rng_.below(pods_));
}

std::string Generator::container_port() {
  return "{'name':'" + pick("web", "dns", "odd") + "','containerPort':" + number() +
         ",'protocol':'" + pick("TCP", "UDP", "SCTP") + "'}";
}

std::string Generator::peer() {
  const bool ipv6 = by_ipv6();
  switch (rng_.below(5)) {
    case 0:
      return "{'podSelector':" + selector() + "}";
    case 1:
      return "{'namespaceSelector':" + selector() + "}";
    case 2:
      return "{'podSelector':" + selector() + ",'namespaceSelector':" + selector() + "}";
    case 3:
      return "{'ipBlock':{'cidr':'" +
             pick("0.0.0.0/0", block("192.168.0.2/32", ipv6), block(address() + "/29", ipv6),
                  "::/0") +
             "'}}";
    default:
      return "{'ipBlock':{'cidr':'" + block(address() + "/26", ipv6) + "','except':['" +
             block(address() + "/30", ipv6) + "','" + block(address() + "/32", by_ipv6()) + "']}}";
  }
}

std::string Generator::port() {
  const std::string protocol = ",'protocol':'" + pick("TCP", "UDP", "SCTP") + "'}";
  switch (rng_.below(4)) {
    case 0:
      return "{" + protocol.substr(1);
    case 1:
      return "{'port':" + number() + protocol;
    case 2:
      return "{'port':'" + pick("web", "dns", "odd") + "'" + protocol;
    default:
      return "{'port':" + pick("53", "80") + ",'endPort':" + pick("81", "8000") + protocol;
  }
}

std::string Generator::ingress_rule() {
  return "{'from':" + list(3, &Generator::peer) + ",'ports':" + list(3, &Generator::port) + "}";
}

std::string Generator::egress_rule() {
  return "{'to':" + list(3, &Generator::peer) + ",'ports':" + list(3, &Generator::port) + "}";
}

std::string Generator::cluster_peer() {
  if (chance(50)) return "{'namespaces':" + selector() + "}";
  return "{'pods':{'namespaceSelector':" + selector() + ",'podSelector':" + selector() + "}}";
}

std::string Generator::cluster_outside() {
  if (chance(60)) return cluster_peer();
  if (chance(40)) return "{'nodes':" + selector() + "}";
  return "{'networks':['" + block(address() + "/28", by_ipv6()) + "','" +
         pick("192.168.0.0/24", "fd00::/8") + "']}";
}

std::string Generator::protocol() {
  if (chance(20)) return "{'destinationNamedPort':'" + pick("web", "dns", "odd") + "'}";
  const std::string name = pick("tcp", "udp", "sctp");
  if (chance(20)) return "{'" + name + "':{}}";
  if (chance(60)) return "{'" + name + "':{'destinationPort':{'number':" + number() + "}}}";
  return "{'" + name + "':{'destinationPort':{'range':{'start':53,'end':80}}}}";
}

std::string Generator::cluster_rule(const char* field, std::string (Generator::*one_peer)()) {
  std::string out = "{'action':'" + pick("Accept", "Deny", "Pass") + "','" + field + "':[" +
                    (this->*one_peer)() + pick("", "," + (this->*one_peer)()) + "]";
  if (chance(60)) out += ",'protocols':[" + protocol() + pick("", "," + protocol()) + "]";
  return out + "}";
}

void Generator::tell_namespace(World& world) {
  world.tell(Kind::namespaces, namespace_json(name_space(), labels()));
}

// An address may be that of another pod that is on its way out.
void Generator::tell_pod(World& world) {
  const std::uint64_t number = 1 + rng_.below(pods_);
  const std::string home = name_space();
  const std::string name = "p" + std::to_string(number);
  const std::string key = home + "/" + name;
  if (world.replaced(key)) return;
  std::string address = "10.32.0." + std::to_string(number);
  std::string node = "n" + std::to_string(1 + rng_.below(static_cast<std::uint64_t>(nodes_)));
  const KnownPod* before = world.cluster().find(key);
  const std::string uid = before != nullptr ? before->pod.uid : std::to_string(++last_uid_);
  const auto given = world.given(key);
  if (given) {
    // The API server says what it said before, or the truth.
    node = before->pod.node;
    address =
        before->pod.addresses.empty() ? "" : before->pod.addresses.front().last_32_bits().text();
    if (chance(50)) address = given->text();
  }
  Json pod = pod_json({.name_space = home,
                       .name = name,
                       .node = node,
                       .labels = labels(),
                       .ports = list(3, &Generator::container_port),
                       .uid = uid,
                       .more = chance(4) ? "{'hostNetwork':true}" : "{}"});
  if (!address.empty()) {
    for (const IpAddr& each : world.spell(ip(address.c_str())))
      pod["status"]["podIPs"].push_back({{"ip", each.text()}});
  }
  pod["metadata"]["creationTimestamp"] =
      "2026-01-01T00:00:0" + std::to_string(rng_.below(10)) + "Z";
  if (chance(4)) pod["status"]["phase"] = "Succeeded";
  if (chance(4) && !given) pod["status"].erase("podIPs");
  if (chance(4)) pod["metadata"]["deletionTimestamp"] = "2026-01-02T00:00:00Z";
  world.tell(Kind::pods, pod);
}

// Each node has a few addresses to give, so that many are used again.
void Generator::attach_pod(World& world) {
  const std::string key = name_space() + "/p" + std::to_string(1 + rng_.below(pods_));
  const KnownPod* known = world.cluster().find(key);
  if (known == nullptr || world.replaced(key)) return;
  const std::string range = known->pod.node.substr(1);
  world.attach(key, ip(("10.33." + range + "." + std::to_string(1 + rng_.below(4))).c_str()));
}

void Generator::tell_policy(World& world) {
  std::string spec = "{'podSelector':" + selector() +
                     ",'ingress':" + list(3, &Generator::ingress_rule) +
                     ",'egress':" + list(3, &Generator::egress_rule);
  if (chance(80))
    spec += ",'policyTypes':" + pick("['Ingress']", "['Egress']", "['Ingress','Egress']");
  world.policy(name_space(), "r" + std::to_string(rng_.below(10)), spec + "}");
}

void Generator::tell_cluster_policy(World& world) {
  world.cluster_policy(
      "c" + std::to_string(rng_.below(5)),
      "{'tier':'" + pick("Admin", "Baseline") + "','priority':" + std::to_string(rng_.below(4)) +
          ",'subject':" + cluster_peer() + ",'ingress':" + list(3, &Generator::cluster_ingress) +
          ",'egress':" + list(3, &Generator::cluster_egress) + "}");
}

void Generator::build(World& world) {
  if (mixed_) world.mix_families();
  for (int i = 0; i < 3; ++i)
    tell_namespace(world);
  for (std::uint64_t i = 0; i < pods_; ++i)
    tell_pod(world);
  for (std::uint64_t i = rng_.below(30); i > 0; --i)
    tell_policy(world);
  if (chance(50)) {
    for (std::uint64_t i = rng_.below(5); i > 0; --i)
      tell_cluster_policy(world);
  }
}

void Generator::change(World& world) {
  const std::uint64_t kind = rng_.below(100);
  if (kind < 35) return tell_pod(world);
  if (kind < 50) return attach_pod(world);
  if (kind < 60) {
    return world.forget(Kind::pods, name_space() + "/p" + std::to_string(1 + rng_.below(pods_)));
  }
  if (kind < 70) return tell_namespace(world);
  if (kind < 83) return tell_policy(world);
  if (kind < 90) {
    return world.forget(Kind::network_policies,
                        name_space() + "/r" + std::to_string(rng_.below(10)));
  }
  if (kind < 95) return tell_cluster_policy(world);
  world.forget(Kind::cluster_network_policies, "c" + std::to_string(rng_.below(5)));
}

Connection Generator::connection(const World& world) {
  auto anybody = [&]() -> IpAddr {
    const std::uint64_t kind = rng_.below(20);
    if (kind == 0) return ip("8.8.8.8");
    const auto& host = world.hosts()[rng_.below(world.hosts().size())];
    if (kind == 1) return host.address;
    if (kind == 2) return host.bridge;
    if (kind < 8) {
      const std::string range = host.name.substr(1);
      return ip(("10.33." + range + "." + std::to_string(1 + rng_.below(4))).c_str());
    }
    return ip("10.32.0.0").last_32_bits() + static_cast<std::uint32_t>(1 + rng_.below(pods_));
  };
  const Protocol protocols[] = {Protocol::tcp, Protocol::tcp, Protocol::udp, Protocol::sctp,
                                Protocol::icmp};
  const std::uint16_t ports[] = {52, 53, 54, 79, 80, 81, 82, 7999, 8000, 8001};
  const Protocol protocol = protocols[rng_.below(5)];
  Connection out{
      .from = anybody(), .to = anybody(), .protocol = static_cast<std::uint8_t>(protocol)};
  if (by_ipv6()) {
    out.from = six(out.from);
    out.to = six(out.to);
  }
  if (protocol != Protocol::icmp) out.port = ports[rng_.below(10)];
  return out;
}

}  // namespace weft::npc::test
