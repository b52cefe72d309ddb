// SPDX-License-Identifier: Apache-2.0
// Pods, namespaces and nodes, with only the fields that policies need: pods come by the ten
// thousand. Formats: the Kubernetes API reference, core/v1.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "plugin/npc/core/labels.h"

namespace weft::npc {

inline constexpr std::size_t kPodAddressesMax = 32;  // 16 interfaces with both families
inline constexpr std::size_t kNodeAddressesMax = 256;

// IP protocol numbers; `any` is none of them.
enum class Protocol : std::uint8_t { any = 0, icmp = 1, tcp = 6, udp = 17, sctp = 132 };
std::string_view to_string(Protocol protocol);  // "tcp"; as nft writes it
// Parses "TCP", "UDP" and "SCTP", the protocols that policies may name.
std::optional<Protocol> parse_protocol(std::string_view text);

struct NamedPort {
  std::string name;
  Protocol protocol = Protocol::tcp;
  std::uint16_t number = 0;
  friend auto operator<=>(const NamedPort&, const NamedPort&) = default;
};

struct Pod {
  std::string name_space, name, uid, node;
  Labels labels;
  std::vector<IpAddr> addresses;  // from its status
  std::vector<NamedPort> ports;
  std::string created;  // as the API writes it: texts of later times are greater
  bool host_network = false;
  bool ended = false;  // its address may have another owner
  bool leaving = false;

  std::string key() const { return name_space + "/" + name; }
  friend bool operator==(const Pod&, const Pod&) = default;
};
Result<Pod> parse_pod(const Json& object);

struct Namespace {
  std::string name;
  Labels labels;  // with kNamespaceNameLabel
  friend bool operator==(const Namespace&, const Namespace&) = default;
};
Result<Namespace> parse_namespace(const Json& object);
// Labels of a namespace that is not known (yet).
Labels labels_of_unknown(const std::string& name_space);

struct Node {
  std::string name;
  Labels labels;
  std::vector<IpAddr> addresses;  // of every type
  // Source addresses of its own processes at other nodes' pods; its weave-kube reports them.
  std::optional<IpAddr> bridge, bridge6;

  const std::optional<IpAddr>& bridge_in(Family family) const {
    return family == Family::ipv4 ? bridge : bridge6;
  }
  bool has(const IpAddr& address) const;
  friend bool operator==(const Node&, const Node&) = default;
};
Result<Node> parse_node(const Json& object);

// Writes the same objects in the API's form, with only the fields we keep: parse_…(write(x)) is x.
Json write(const Pod& pod);
Json write(const Namespace& name_space);
Json write(const Node& node);

}  // namespace weft::npc
