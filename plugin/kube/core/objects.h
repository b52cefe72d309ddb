// SPDX-License-Identifier: Apache-2.0
// The API objects that the agent reads, with only the fields it uses. Formats: the Kubernetes API
// reference, core/v1, coordination.k8s.io/v1 and meta/v1.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "plugin/kube/core/json_text.h"

namespace weft::kube {

// The API server's own limits: a name is a DNS label or subdomain.
inline constexpr std::size_t kNameMax = 253;
inline constexpr std::size_t kAddressesMax = 256;
// Limit of an object's JSON text. The API server accepts requests of 3 MiB, and writes a byte such
// as `<` as six.
inline constexpr std::size_t kObjectTextMax = std::size_t{20} * 1024 * 1024;

struct ObjectMeta {
  std::string name;
  std::string name_space;  // empty for nodes
  std::string uid;
  std::string resource_version;
  std::string deletion_timestamp;  // empty: it is not being deleted

  // The key among objects of one kind: "namespace/name", or "name".
  std::string key() const { return name_space.empty() ? name : name_space + "/" + name; }
};
Result<ObjectMeta> parse_meta(const Json& object);

struct NodeCondition {
  std::string type, status, reason, message;
  friend bool operator==(const NodeCondition&, const NodeCondition&) = default;
};

// Annotation of a node with the address of its bridge, from which its own processes reach pods of
// other nodes.
inline constexpr const char* kBridgeAnnotation = "weave.works/bridge-address";
// The same as IPv6. Versions that know none would lose the first in a list of both.
inline constexpr const char* kBridge6Annotation = "weave.works/bridge-address6";

// Annotation of a node with the peer name and the host key of its weaver, "7a:… hexadecimal".
inline constexpr const char* kIdentityAnnotation = "weave.works/identity";

struct Node {
  ObjectMeta meta;
  std::string bridge;    // kBridgeAnnotation
  std::string identity;  // kIdentityAnnotation
  // IPv4, in the server's order.
  std::vector<Ipv4Addr> internal_ips, external_ips;
  std::vector<IpAddr> internal_ips6, external_ips6;  // likewise; none is link-local
  std::vector<NodeCondition> conditions;
  std::optional<Cidr> pod_cidr{};  // the IPv4 one that Kubernetes has assigned

  const NodeCondition* condition(std::string_view type) const;
};
Result<Node> parse_node(const Json& object);

struct Lease {
  ObjectMeta meta;
  std::string holder;                            // empty: nobody holds it
  std::optional<std::chrono::seconds> duration;  // how long the holder may be silent
  std::string renew_time;                        // by the holder's clock; compared, never computed
  std::int64_t transitions = 0;
};
Result<Lease> parse_lease(const Json& object);

// metav1.Status: the API server's answer in place of an object.
struct ApiStatus {
  int code = 0;
  std::string reason;  // "Expired", "Conflict", "AlreadyExists", …
  std::string message;
  std::optional<std::chrono::seconds> retry_after;
};
// nullopt if this is no Status.
std::optional<ApiStatus> parse_status(const Json& object);

// Returns the message of an answer that is not 2xx, in one line: "403 Forbidden: nodes is
// forbidden: …".
std::string refusal_text(unsigned http_status, std::string_view body);

}  // namespace weft::kube
