// SPDX-License-Identifier: Apache-2.0
// Orders the two rollouts on a node: a new standby replaces a working one only after the node's
// weave-net pod is up to date and runs. Both get the same image and settings, so that pod is the
// standby's canary, whatever may keep weaver from running. Pure.
#pragma once

#include <optional>
#include <string>

#include "base/time_point.h"
#include "plugin/kube/core/replacement.h"

namespace weft::kube {

HttpCall read_primary_daemon_set(const PodPlace& own);

class StandbyGate {
 public:
  // Beside a standby, a container whose weaver fails exits within seconds. One that stays need not
  // become Ready, because that can depend on the old standby's weave-npc.
  static constexpr Duration kRunsLong = std::chrono::seconds(30);

  explicit StandbyGate(std::string pod) : pod_(std::move(pod)) {}

  // To read_primary_daemon_set() and list_sibling_pods(). A status of 0 stands for no answer.
  struct Answers {
    HttpResponse daemon_set;
    HttpResponse siblings;
  };
  // Returns whether to keep waiting. An outage of the API server changes nothing: a node that boots
  // without it does not wait, and a stuck rollout stays stuck.
  bool on_answers(TimePoint now, const Answers& answers);

 private:
  bool would_replace_another(const Json& pods) const;
  bool runs(TimePoint now, const Json& pod);

  std::string pod_;
  bool waits_ = false;
  std::string container_;  // the ID of the last weave container that was seen running
  TimePoint container_seen_;
};

}  // namespace weft::kube
