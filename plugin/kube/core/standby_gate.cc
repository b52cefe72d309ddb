// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/standby_gate.h"

#include <algorithm>

#include "base/http/http_text.h"

namespace weft::kube {
namespace {

std::string label_of(const Json& pod, const char* name) {
  return text_of(object_of(object_of(pod, "metadata"), "labels"), name);
}

bool is_live_pod_of(const Json& pod, std::string_view daemon_set) {
  return label_of(pod, "name") == daemon_set &&
         member(object_of(pod, "metadata"), "deletionTimestamp") == nullptr;
}

bool is_ready_pod(const Json& pod) {
  const Json& conditions = array_of(object_of(pod, "status"), "conditions");
  return std::any_of(conditions.begin(), conditions.end(), [](const Json& condition) {
    return text_of(condition, "type") == "Ready" && text_of(condition, "status") == "True";
  });
}

// After a rollback, a pod that was never replaced is up to date despite its older generation. Only
// the DaemonSet's counts show that.
bool is_up_to_date(const Json& pod, const Json& daemon_set) {
  const Json& meta = object_of(daemon_set, "metadata");
  const Json& status = object_of(daemon_set, "status");
  const std::string generation =
      text_of(object_of(meta, "annotations"), "deprecated.daemonset.template.generation");
  if (!generation.empty() && generation == label_of(pod, "pod-template-generation")) return true;
  return number_of(status, "observedGeneration") == number_of(meta, "generation") &&
         number_of(status, "updatedNumberScheduled") == number_of(status, "desiredNumberScheduled");
}

// As after an uninstall, or with the Role of an older manifest.
bool is_final_refusal(const HttpResponse& response) {
  constexpr unsigned kNoAccount = 401;
  constexpr unsigned kNoRole = 403;
  return response.status == kNoAccount || response.status == kNoRole ||
         response.status == kNotFound;
}

}  // namespace

HttpCall read_primary_daemon_set(const PodPlace& own) {
  return api_request({.method = "GET",
                      .target = "/apis/apps/v1/namespaces/" + percent_encode(own.name_space) +
                                "/daemonsets/weave-net"});
}

bool StandbyGate::on_answers(TimePoint now, const Answers& answers) {
  if (is_final_refusal(answers.daemon_set) || is_final_refusal(answers.siblings)) return false;
  if (answers.daemon_set.status != kOk || answers.siblings.status != kOk) return waits_;
  const auto daemon_set = parse_json_object(answers.daemon_set.body, json_limits(kObjectTextMax));
  const auto list = parse_json_object(answers.siblings.body, json_limits(kObjectTextMax));
  if (!daemon_set || !list) return waits_;
  const Json& pods = array_of(*list, "items");
  waits_ =
      would_replace_another(pods) && std::none_of(pods.begin(), pods.end(), [&](const Json& pod) {
        return is_live_pod_of(pod, "weave-net") && is_up_to_date(pod, *daemon_set) &&
               runs(now, pod);
      });
  return waits_;
}

// A deleted pod must not wait, because the kubelet does not stop it during its postStart hook.
bool StandbyGate::would_replace_another(const Json& pods) const {
  bool wanted = false;
  bool another = false;
  for (const Json& pod : pods) {
    if (!is_live_pod_of(pod, "weave-net-standby")) continue;
    const bool own = text_of(object_of(pod, "metadata"), "name") == pod_;
    wanted = wanted || own;
    another = another || (!own && is_ready_pod(pod));
  }
  return wanted && another;
}

bool StandbyGate::runs(TimePoint now, const Json& pod) {
  if (is_ready_pod(pod)) return true;
  for (const Json& container : array_of(object_of(pod, "status"), "containerStatuses")) {
    if (text_of(container, "name") != "weave") continue;
    if (member(object_of(container, "state"), "running") == nullptr) return false;
    if (const std::string id = text_of(container, "containerID"); id != container_) {
      container_ = id;
      container_seen_ = now;
    }
    return now - container_seen_ >= kRunsLong;
  }
  return false;
}

}  // namespace weft::kube
