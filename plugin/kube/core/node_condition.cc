// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/node_condition.h"

#include "base/http/http_text.h"

namespace weft::kube {

namespace {

constexpr const char* kType = "NetworkUnavailable";
// Source: weave 2.8.1, prog/kube-utils/nodestatus.go.
constexpr const char* kUpReason = "WeaveIsUp";
constexpr const char* kUpMessage = "Weave pod has set this";
constexpr const char* kDownReason = "WeaveIsDown";

NodeCondition wanted(const NetworkState& state) {
  if (state.up) {
    return {.type = kType, .status = "False", .reason = kUpReason, .message = kUpMessage};
  }
  return {.type = kType, .status = "True", .reason = kDownReason, .message = state.message};
}

}  // namespace

HttpCall patch_network_condition(const std::string& node, const NetworkState& state,
                                 std::chrono::system_clock::time_point now,
                                 std::chrono::system_clock::time_point transition) {
  const NodeCondition condition = wanted(state);
  const Json patch = {{"type", condition.type},
                      {"status", condition.status},
                      {"reason", condition.reason},
                      {"message", condition.message},
                      {"lastHeartbeatTime", time_text(now)},
                      {"lastTransitionTime", time_text(transition)}};
  Json body = {{"status", {{"conditions", Json::array({patch})}}}};
  if (!state.bridge.empty()) {
    body["metadata"]["annotations"][kBridgeAnnotation] = state.bridge;
  }
  if (!state.bridge6.empty()) {
    body["metadata"]["annotations"][kBridge6Annotation] = state.bridge6;
  }
  if (!state.identity.empty()) {
    body["metadata"]["annotations"][kIdentityAnnotation] = state.identity;
  }
  // A strategic merge patch: the list is merged by `type`, other conditions and annotations stay.
  return api_request({.method = "PATCH",
                      .target = "/api/v1/nodes/" + percent_encode(node) + "/status",
                      .headers = {{"Content-Type", "application/strategic-merge-patch+json"}},
                      .body = print(body)});
}

bool was_ever_up(const Node& node) {
  const NodeCondition* there = node.condition(kType);
  return there != nullptr && there->reason.starts_with("Weave");
}

bool condition_says(const Node& node, const NetworkState& state) {
  const NodeCondition* there = node.condition(kType);
  return there != nullptr && *there == wanted(state) &&
         (state.bridge.empty() || state.bridge == node.bridge) &&
         (state.identity.empty() || state.identity == node.identity);
}

}  // namespace weft::kube
