// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/replacement.h"

#include "base/http/http_text.h"

namespace weft::kube {

HttpCall list_sibling_pods(const PodPlace& own) {
  return api_request({.method = "GET",
                      .target = "/api/v1/namespaces/" + percent_encode(own.name_space) +
                                "/pods?resourceVersion=0&fieldSelector=" +
                                percent_encode("spec.nodeName=" + own.node) + "&labelSelector=" +
                                percent_encode("name in (weave-net,weave-net-standby)")});
}

std::optional<bool> is_being_replaced(const PodPlace& own, const HttpResponse& siblings) {
  constexpr unsigned kNoAccount = 401;
  constexpr unsigned kNoRole = 403;
  // An uninstall deletes both before the pods have ended.
  if (siblings.status == kNoAccount || siblings.status == kNoRole) return false;
  const auto list = parse_json_object(siblings.body, json_limits(kObjectTextMax));
  const Json* items = list ? member(*list, "items") : nullptr;
  if (items == nullptr || !items->is_array()) return std::nullopt;
  bool deleted = false;
  bool standby_wanted = false;
  for (const Json& pod : *items) {
    const Json* meta = member(pod, "metadata");
    const Json* labels = meta == nullptr ? nullptr : member(*meta, "labels");
    if (labels == nullptr) continue;
    if (member(*meta, "deletionTimestamp") != nullptr) {
      deleted = deleted || text_of(*meta, "name") == own.pod;
    } else if (text_of(*labels, "name") == "weave-net-standby") {
      standby_wanted = true;
    }
  }
  return deleted && standby_wanted;
}

bool is_shutting_down(const Node& node) {
  const NodeCondition* ready = node.condition("Ready");
  return ready != nullptr && ready->message.contains("node is shutting down");
}

}  // namespace weft::kube
