// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/plugin/npc/core/world.h"

#include <algorithm>

#include <doctest/doctest.h>

namespace weft::npc::test {

namespace {

// More updates in a row than any change needs.
constexpr int kUpdatesMax = 50;

std::string connection_text(const Connection& connection) {
  return connection.from.text() + " -> " + connection.to.text() + " " +
         std::to_string(connection.protocol) + "/" + std::to_string(connection.port);
}

}  // namespace

Json json(std::string text) {
  std::replace(text.begin(), text.end(), '\'', '"');
  Json out = Json::parse(text, nullptr, false);
  REQUIRE_MESSAGE(!out.is_discarded(), text);
  return out;
}

IpAddr ip(const char* text) {
  return *IpAddr::parse(text);
}

IpAddr six(const IpAddr& address) {
  return address.is_ipv4() ? *IpAddr::parse("fd10::" + address.text()) : address;
}

std::string six(const std::string& block) {
  const IpNet net = *IpNet::parse(block);
  return six(net.addr()).text() + "/" + std::to_string(96 + net.prefix_len());
}

Json pod_json(const PodSpec& spec) {
  Json out{{"metadata", {{"name", spec.name}, {"namespace", spec.name_space}, {"uid", spec.uid}}},
           {"spec", json(spec.more)},
           {"status", {{"phase", "Running"}}}};
  out["metadata"]["labels"] = json(spec.labels);
  out["spec"]["nodeName"] = spec.node;
  out["spec"]["containers"] = Json::array({{{"name", "c"}, {"ports", json(spec.ports)}}});
  for (const std::string& address : {spec.address, spec.address6})
    if (!address.empty()) out["status"]["podIPs"].push_back({{"ip", address}});
  return out;
}

Json namespace_json(const std::string& name, const std::string& labels) {
  return {{"metadata", {{"name", name}, {"labels", json(labels)}}}};
}

Json node_json(const std::string& name, const std::string& address, const std::string& labels) {
  return {{"metadata", {{"name", name}, {"labels", json(labels)}}},
          {"status",
           {{"addresses", Json::array({{{"type", "InternalIP"}, {"address", address}},
                                       {{"type", "Hostname"}, {"address", name}}})}}}};
}

Json policy_json(const std::string& name_space, const std::string& name, const std::string& spec) {
  Json out{{"metadata", {{"name", name}, {"uid", "p"}}}, {"spec", json(spec)}};
  if (!name_space.empty()) out["metadata"]["namespace"] = name_space;
  return out;
}

World::World(int nodes, NodePolicyOptions options) : options_(std::move(options)) {
  for (int i = 1; i <= nodes; ++i) {
    const std::string number = std::to_string(i);
    NodePolicyOptions mine = options_;
    mine.node_name = "n" + number;
    hosts_.push_back({.name = mine.node_name,
                      .address = ip(("192.168.0." + number).c_str()),
                      .bridge = ip(("10.47.0." + number).c_str()),
                      .policy = std::make_unique<NodePolicy>(mine)});
  }
  for (const Host& host : hosts_) {
    Json node = node_json(host.name, host.address.text(), "{'kubernetes.io/os': 'linux'}");
    node["metadata"]["annotations"]["weave.works/bridge-address"] = host.bridge.text();
    node["metadata"]["annotations"]["weave.works/bridge-address6"] = six(host.bridge).text();
    node["status"]["addresses"].push_back(
        {{"type", "InternalIP"}, {"address", six(host.address).text()}});
    tell(Kind::nodes, node);
  }
  for (Host& host : hosts_)
    introduce(host);
}

void World::introduce(Host& host) const {
  for (Kind kind : {Kind::pods, Kind::namespaces, Kind::nodes, Kind::network_policies,
                    Kind::cluster_network_policies}) {
    host.policy->on_synced(now_, kind);
  }
}

KernelModel World::rewrite(const Host& host) {
  NodePolicyOptions options = options_;
  options.node_name = host.name;
  Host fresh{.name = host.name,
             .address = host.address,
             .bridge = host.bridge,
             .policy = std::make_unique<NodePolicy>(options)};
  for (const auto& [key, object] : objects_)
    REQUIRE(fresh.policy->on_object(now_, key.first, object).has_value());
  introduce(fresh);
  for (const auto& [pod, address] : given_)
    give(fresh, pod, address);
  settle(fresh);
  return fresh.kernel;
}

void World::tell(Kind kind, const Json& object) {
  const Json& meta = object["metadata"];
  const std::string name = meta["name"].get<std::string>();
  const bool inside = meta.contains("namespace");
  objects_[{kind, inside ? meta["namespace"].get<std::string>() + "/" + name : name}] = object;
  for (Host& host : hosts_) {
    auto done = host.policy->on_object(now_, kind, object);
    REQUIRE_MESSAGE(done.has_value(), object.dump());
  }
}

std::vector<IpAddr> World::spell(const IpAddr& number) const {
  const std::uint32_t kind = number.last_32_bits().value % 7;
  if (!mixed_ || kind == 0) return {number};
  if (kind == 1) return {six(number)};
  return {number, six(number)};
}

// Weaver passes on other nodes' announcements only.
void World::give(Host& host, const std::string& pod, const IpAddr& address) {
  const Pod& known = cluster().find(pod)->pod;
  const PodRef ref{known.name_space, known.name, known.uid};
  if (known.node != host.name) return host.policy->on_announced(now_, {ref, spell(address)});
  REQUIRE(host.policy->on_attached(
              now_, {.pod = ref, .interface = "v" + pod, .addresses = spell(address)}) ==
          Readiness::ready);
}

void World::attach(const std::string& pod, const IpAddr& address) {
  for (auto at = given_.begin(); at != given_.end();) {
    const bool loses = at->second == address && at->first != pod;
    if (loses) replaced_.insert(at->first);
    at = loses ? given_.erase(at) : std::next(at);
  }
  given_[pod] = address;
  for (Host& host : hosts_)
    give(host, pod, address);
}

std::optional<IpAddr> World::given(const std::string& pod) const {
  auto at = given_.find(pod);
  return at == given_.end() ? std::nullopt : std::optional(at->second);
}

void World::catch_up() {
  for (const std::string& pod : std::set<std::string>(replaced_))
    forget(Kind::pods, pod);
}

void World::forget(Kind kind, const std::string& key) {
  if (kind == Kind::pods) {
    given_.erase(key);
    replaced_.erase(key);
  }
  objects_.erase({kind, key});
  for (Host& host : hosts_) {
    if (kind == Kind::pods) host.policy->on_detached(now_, "v" + key);
    host.policy->on_deleted(now_, kind, key);
  }
}

void World::policy(const std::string& name_space, const std::string& name,
                   const std::string& spec) {
  tell(Kind::network_policies, policy_json(name_space, name, spec));
}

void World::cluster_policy(const std::string& name, const std::string& spec) {
  tell(Kind::cluster_network_policies, policy_json("", name, spec));
}

std::size_t World::settle() {
  std::size_t steps = 0;
  for (Host& host : hosts_)
    steps += settle(host);
  return steps;
}

std::size_t World::settle(Host& host) {
  std::size_t steps = 0;
  for (int i = 0; i < kUpdatesMax; ++i) {
    const auto due = host.policy->next_deadline();
    if (!due || *due > now_ + std::chrono::seconds(15)) return steps;
    now_ = std::max(now_, *due);
    KernelUpdate update = host.policy->update(now_);
    for (Notice& notice : update.notices)
      host.notices.push_back(std::move(notice));
    for (const Step& step : update.steps) {
      if (const auto* list = std::get_if<ListTables>(&step)) {
        host.policy->on_listed(now_, host.kernel.list(list->elements));
        continue;
      }
      ++steps;
      const std::string problem = host.kernel.apply(step);
      REQUIRE_MESSAGE(problem.empty(), problem);
    }
  }
  FAIL("a node does not come to rest");
  return steps;
}

const World::Host* World::host_of(const IpAddr& address) const {
  const KnownPod* pod = cluster().owner(address);
  for (const Host& host : hosts_) {
    if (pod != nullptr ? pod->pod.node == host.name
                       : six(host.address) == six(address) || six(host.bridge) == six(address)) {
      return &host;
    }
  }
  return nullptr;
}

bool World::connects(const Connection& connection) {
  const Host* source = host_of(connection.from);
  const Host* target = host_of(connection.to);
  const bool from_pod = cluster().owner(connection.from) != nullptr;
  const bool to_pod = cluster().owner(connection.to) != nullptr;
  Packet packet{.from = connection.from,
                .to = connection.to,
                .protocol = connection.protocol,
                .port = connection.port};
  bool out = true, in = true;
  if (from_pod) {
    // A packet to the own node passes `input` and never `postrouting`.
    const bool own_node = !to_pod && target == source;
    if (own_node) packet.out.clear();
    out = source->kernel.pass(own_node ? "own_node" : "egress", packet).accepted;
  }
  if (to_pod) {
    const bool own_node = !from_pod && source == target;
    packet.forwarded = !own_node;
    packet.from_local = own_node;
    in = target->kernel.pass("ingress", packet).accepted;
  }
  const EvaluatorOptions options{.own_node_open = options_.own_node_open,
                                 .multicast = options_.multicast};
  const Verdict verdict = evaluate(cluster(), options, connection);
  CHECK_MESSAGE(verdict.egress.allowed == out, "egress of ", connection_text(connection));
  CHECK_MESSAGE(verdict.ingress.allowed == in, "ingress of ", connection_text(connection));
  return out && in;
}

IpAddr World::address_of(const std::string& pod) const {
  const KnownPod* known = cluster().find(pod);
  REQUIRE_MESSAGE(known != nullptr, pod);
  REQUIRE(!known->claims().empty());
  return known->claims().front();
}

bool World::connects(const std::string& from, const std::string& to, std::uint16_t port,
                     Protocol protocol) {
  return connects({.from = address_of(from),
                   .to = address_of(to),
                   .protocol = static_cast<std::uint8_t>(protocol),
                   .port = port});
}

}  // namespace weft::npc::test
