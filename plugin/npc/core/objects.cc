// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/objects.h"

#include <algorithm>
#include <array>

#include "plugin/kube/core/objects.h"

namespace weft::npc {

namespace {

// The UID that the kubelet gives a static pod. Its mirror pod in the API has another one.
constexpr const char* kMirrorOf = "kubernetes.io/config.mirror";

const Json& object_at(const Json& object, const char* name) {
  static const Json kNothing = Json::object();
  const Json* found = kube::member(object, name);
  return found == nullptr ? kNothing : *found;
}

const Json& list_at(const Json& object, const char* name) {
  static const Json kNothing = Json::array();
  const Json* found = kube::member(object, name);
  return found == nullptr || !found->is_array() ? kNothing : *found;
}

std::string annotation_of(const Json& object, const char* name) {
  return kube::text_of(object_at(object_at(object, "metadata"), "annotations"), name);
}

void add_address(const std::string& text, std::size_t max, std::vector<IpAddr>& out) {
  const auto address = IpAddr::parse(text);
  if (!address || out.size() >= max) return;
  if (std::find(out.begin(), out.end(), *address) == out.end()) out.push_back(*address);
}

std::optional<IpAddr> address_in(Family family, const std::string& text) {
  const auto address = IpAddr::parse(text);
  return address && address->family() == family ? address : std::nullopt;
}

void add_ports(const Json& container, std::vector<NamedPort>& out) {
  for (const Json& port : list_at(container, "ports")) {
    const auto number = kube::number_of(port, "containerPort").value_or(0);
    const std::string protocol = kube::text_of(port, "protocol");
    const auto known = parse_protocol(protocol.empty() ? "TCP" : protocol);
    std::string name = kube::text_of(port, "name");
    if (name.empty() || !known || number < 1 || number > 65535) continue;
    out.push_back({std::move(name), *known, static_cast<std::uint16_t>(number)});
  }
}

std::vector<NamedPort> named_ports(const Json& spec) {
  std::vector<NamedPort> out;
  for (const Json& container : list_at(spec, "containers"))
    add_ports(container, out);
  for (const Json& container : list_at(spec, "initContainers")) {
    // An init container that always restarts (a sidecar) runs beside the others.
    if (kube::text_of(container, "restartPolicy") == "Always") add_ports(container, out);
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

Json write_meta(const std::string& name, const Labels& labels) {
  Json meta{{"name", name}};
  labels.each([&](std::string_view key, std::string_view value) {
    meta["labels"][std::string(key)] = std::string(value);
  });
  return meta;
}

Json write_addresses(const std::vector<IpAddr>& addresses, const char* field) {
  Json list = Json::array();
  for (const IpAddr& address : addresses)
    list.push_back({{field, address.text()}});
  return list;
}

std::string upper(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  return out;
}

}  // namespace

std::string_view to_string(Protocol protocol) {
  switch (protocol) {
    case Protocol::any:
      return "any";
    case Protocol::icmp:
      return "icmp";
    case Protocol::tcp:
      return "tcp";
    case Protocol::udp:
      return "udp";
    case Protocol::sctp:
      return "sctp";
  }
  return "any";
}

std::optional<Protocol> parse_protocol(std::string_view text) {
  constexpr std::array kNamed{std::pair(std::string_view("TCP"), Protocol::tcp),
                              std::pair(std::string_view("UDP"), Protocol::udp),
                              std::pair(std::string_view("SCTP"), Protocol::sctp)};
  for (const auto& [name, protocol] : kNamed) {
    if (name == text) return protocol;
  }
  return std::nullopt;
}

Result<Pod> parse_pod(const Json& object) {
  auto meta = kube::parse_meta(object);
  if (!meta) return meta.error();
  const Json& spec = object_at(object, "spec");
  const Json& status = object_at(object, "status");
  const std::string phase = kube::text_of(status, "phase");
  const std::string mirror_of = annotation_of(object, kMirrorOf);
  Pod pod{.name_space = std::move(meta->name_space),
          .name = std::move(meta->name),
          .uid = mirror_of.empty() ? meta->uid : mirror_of,
          .node = kube::text_of(spec, "nodeName"),
          .labels = Labels::parse(object),
          .ports = named_ports(spec),
          .created = kube::text_of(object_at(object, "metadata"), "creationTimestamp"),
          .host_network = kube::flag_of(spec, "hostNetwork"),
          .ended = phase == "Succeeded" || phase == "Failed",
          .leaving = !meta->deletion_timestamp.empty()};
  if (pod.name_space.empty()) return Error{Errc::bad_value, 0, "the pod has no namespace"};
  add_address(kube::text_of(status, "podIP"), kPodAddressesMax, pod.addresses);
  for (const Json& entry : list_at(status, "podIPs"))
    add_address(kube::text_of(entry, "ip"), kPodAddressesMax, pod.addresses);
  pod.addresses.shrink_to_fit();
  pod.ports.shrink_to_fit();
  return pod;
}

Labels labels_of_unknown(const std::string& name_space) {
  return Labels({{std::string(kNamespaceNameLabel), name_space}});
}

Result<Namespace> parse_namespace(const Json& object) {
  auto meta = kube::parse_meta(object);
  if (!meta) return meta.error();
  std::vector<std::pair<std::string, std::string>> pairs;
  Labels::parse(object).each(
      [&](std::string_view key, std::string_view value) { pairs.emplace_back(key, value); });
  pairs.emplace_back(kNamespaceNameLabel, meta->name);
  return Namespace{.name = meta->name, .labels = Labels(std::move(pairs))};
}

Result<Node> parse_node(const Json& object) {
  auto meta = kube::parse_meta(object);
  if (!meta) return meta.error();
  Node node{.name = std::move(meta->name), .labels = Labels::parse(object)};
  for (const Json& entry : list_at(object_at(object, "status"), "addresses"))
    add_address(kube::text_of(entry, "address"), kNodeAddressesMax, node.addresses);
  std::sort(node.addresses.begin(), node.addresses.end());
  node.bridge = address_in(Family::ipv4, annotation_of(object, kube::kBridgeAnnotation));
  node.bridge6 = address_in(Family::ipv6, annotation_of(object, kube::kBridge6Annotation));
  return node;
}

bool Node::has(const IpAddr& address) const {
  return bridge_in(address.family()) == address ||
         std::find(addresses.begin(), addresses.end(), address) != addresses.end();
}

Json write(const Pod& pod) {
  Json meta = write_meta(pod.name, pod.labels);
  meta["namespace"] = pod.name_space;
  if (!pod.uid.empty()) meta["uid"] = pod.uid;
  if (!pod.created.empty()) meta["creationTimestamp"] = pod.created;
  if (pod.leaving) meta["deletionTimestamp"] = "1970-01-01T00:00:00Z";
  Json spec = Json::object();
  if (!pod.node.empty()) spec["nodeName"] = pod.node;
  if (pod.host_network) spec["hostNetwork"] = true;
  for (const NamedPort& port : pod.ports) {
    spec["containers"][0]["ports"].push_back({{"name", port.name},
                                              {"protocol", upper(to_string(port.protocol))},
                                              {"containerPort", port.number}});
  }
  Json status = Json::object();
  if (pod.ended) status["phase"] = "Succeeded";
  if (!pod.addresses.empty()) status["podIPs"] = write_addresses(pod.addresses, "ip");
  return {{"metadata", std::move(meta)}, {"spec", std::move(spec)}, {"status", std::move(status)}};
}

Json write(const Namespace& name_space) {
  return {{"metadata", write_meta(name_space.name, name_space.labels)}};
}

Json write(const Node& node) {
  Json meta = write_meta(node.name, node.labels);
  if (node.bridge) meta["annotations"][kube::kBridgeAnnotation] = node.bridge->text();
  if (node.bridge6) meta["annotations"][kube::kBridge6Annotation] = node.bridge6->text();
  return {{"metadata", std::move(meta)},
          {"status", {{"addresses", write_addresses(node.addresses, "address")}}}};
}

}  // namespace weft::npc
