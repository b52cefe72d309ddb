// SPDX-License-Identifier: Apache-2.0
// Reads the UID of the namespace kube-system, which identifies a cluster: it survives a
// reinstallation of Weft and an etcd restore, but not `kubeadm reset`.
#pragma once

#include <optional>
#include <string>

#include "plugin/kube/core/back_off.h"
#include "plugin/kube/core/effects.h"

namespace weft::kube {

class ClusterId {
 public:
  // `rng` and `ids` outlive this.
  ClusterId(Rng& rng, RequestIds& ids) : rng_(rng), ids_(ids) {}

  // Does nothing if a request or its retry is under way.
  void ask(TimePoint now, Effects& out);
  // Returns whether this response has settled uid().
  bool on_response(TimePoint now, RequestId id, const HttpResponse& response);
  void on_failure(TimePoint now, RequestId id);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  // Empty if Weft may not read it. nullopt: the API server has not answered yet.
  const std::optional<std::string>& uid() const { return uid_; }

 private:
  Rng& rng_;
  RequestIds& ids_;
  RequestId request_;
  std::optional<TimePoint> deadline_;
  BackOff back_off_;
  std::optional<std::string> uid_;
};

}  // namespace weft::kube
