// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/objects.h"

#include <algorithm>

namespace weft::kube {

namespace {

// Limit for an API server's message; longer ones do not help.
constexpr std::size_t kMessageMax = 300;
constexpr std::size_t kConditionsMax = 64;

void read_addresses(const Json& status, Node& node) {
  const Json* list = member(status, "addresses");
  if (list == nullptr || !list->is_array()) return;
  for (const Json& entry : *list) {
    const auto addr = IpAddr::parse(text_of(entry, "address"));
    const std::string type = text_of(entry, "type");
    const bool internal = type == "InternalIP";
    if (!addr || (!internal && type != "ExternalIP")) continue;
    if (const auto ipv4 = addr->ipv4()) {
      auto& into = internal ? node.internal_ips : node.external_ips;
      if (into.size() < kAddressesMax) into.push_back(*ipv4);
    } else if (!addr->link_local()) {
      auto& into = internal ? node.internal_ips6 : node.external_ips6;
      if (into.size() < kAddressesMax) into.push_back(*addr);
    }
  }
}

void read_conditions(const Json& status, Node& node) {
  const Json* list = member(status, "conditions");
  if (list == nullptr || !list->is_array()) return;
  for (const Json& entry : *list) {
    if (node.conditions.size() == kConditionsMax) return;
    node.conditions.push_back({.type = text_of(entry, "type"),
                               .status = text_of(entry, "status"),
                               .reason = text_of(entry, "reason"),
                               .message = text_of(entry, "message")});
  }
}

std::optional<std::chrono::seconds> seconds_of(const Json& object, const char* name) {
  const auto number = number_of(object, name);
  constexpr std::int64_t kDay = 86'400;
  if (!number || *number < 0) return std::nullopt;
  return std::chrono::seconds(std::min(*number, kDay));
}

}  // namespace

Result<ObjectMeta> parse_meta(const Json& object) {
  const Json& meta = object_of(object, "metadata");
  ObjectMeta out{.name = text_of(meta, "name"),
                 .name_space = text_of(meta, "namespace"),
                 .uid = text_of(meta, "uid"),
                 .resource_version = text_of(meta, "resourceVersion"),
                 .deletion_timestamp = text_of(meta, "deletionTimestamp")};
  if (out.name.empty()) return Error{Errc::bad_value, 0, "the object has no metadata.name"};
  if (out.name.size() > kNameMax || out.name_space.size() > kNameMax) {
    return Error{Errc::too_large, 0, "the object's name is longer than 253 characters"};
  }
  return out;
}

const NodeCondition* Node::condition(std::string_view type) const {
  auto at = std::find_if(conditions.begin(), conditions.end(),
                         [&](const NodeCondition& c) { return c.type == type; });
  return at == conditions.end() ? nullptr : &*at;
}

Result<Node> parse_node(const Json& object) {
  auto meta = parse_meta(object);
  if (!meta) return meta.error();
  Node node{.meta = *meta};
  const Json& annotations = object_of(object_of(object, "metadata"), "annotations");
  node.bridge = text_of(annotations, kBridgeAnnotation);
  node.identity = text_of(annotations, kIdentityAnnotation);
  for (const Json& text : array_of(object_of(object, "spec"), "podCIDRs")) {
    const auto cidr = Cidr::parse(text.is_string() ? text.get<std::string>() : "");
    if (cidr) node.pod_cidr = *cidr;
  }
  const Json& status = object_of(object, "status");
  read_addresses(status, node);
  read_conditions(status, node);
  return node;
}

Result<Lease> parse_lease(const Json& object) {
  auto meta = parse_meta(object);
  if (!meta) return meta.error();
  const Json& spec = object_of(object, "spec");
  return Lease{.meta = *meta,
               .holder = text_of(spec, "holderIdentity"),
               .duration = seconds_of(spec, "leaseDurationSeconds"),
               .renew_time = text_of(spec, "renewTime"),
               .transitions = number_of(spec, "leaseTransitions").value_or(0)};
}

std::optional<ApiStatus> parse_status(const Json& object) {
  if (text_of(object, "kind") != "Status") return std::nullopt;
  const auto code = number_of(object, "code").value_or(0);
  return ApiStatus{.code = code >= 0 && code <= 999 ? static_cast<int>(code) : 0,
                   .reason = text_of(object, "reason").substr(0, kMessageMax),
                   .message = text_of(object, "message").substr(0, kMessageMax),
                   .retry_after = seconds_of(object_of(object, "details"), "retryAfterSeconds")};
}

std::string refusal_text(unsigned http_status, std::string_view body) {
  std::string text = std::to_string(http_status);
  auto json = parse_json_object(body, json_limits(kObjectTextMax));
  auto status = json ? parse_status(*json) : std::nullopt;
  if (!status) return text;
  if (!status->reason.empty()) text += " " + status->reason;
  if (!status->message.empty()) text += ": " + status->message;
  return text;
}

}  // namespace weft::kube
