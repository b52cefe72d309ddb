// SPDX-License-Identifier: Apache-2.0
// Address fallback for a node in another network: decides whether to dial its InternalIP, its
// ExternalIP, both or neither. Pure.
//
//   internal ─it keeps failing─▶ both ─the mesh has the node at another address─▶ external
//       ▲──────it works───────────┘ ▲──────────the node leaves the mesh────────────┘
//
// A node behind NAT has no ExternalIP, so in the last state it is not dialed, and dials us.
#pragma once

#include <optional>
#include <string>

#include "base/time_point.h"
#include "plugin/kube/core/mesh_report.h"

namespace weft::kube {

class Reachability {
 public:
  // Longer than a restart of the other node's weaver.
  static constexpr Duration kFallBackAfter = std::chrono::seconds(5);
  // Longer than weaver's pause between dials of a node that was offline.
  static constexpr Duration kGiveUpAfter = std::chrono::seconds(30);

  // `remote`: what remote() was before a restart. Both addresses are then tried at once.
  explicit Reachability(bool remote = false) : remote_(remote) {}

  void on_report(TimePoint now, const MeshReport& report, const std::string& node,
                 const IpAddr& internal);

  bool dials_internal() const { return !given_up_; }
  bool dials_external() const { return remote_ || falls_back_; }
  // The node is known to be in another network.
  bool remote() const { return remote_; }

 private:
  bool remote_;
  bool falls_back_ = false;
  bool given_up_ = false;
  std::optional<TimePoint> failing_since_;
  std::optional<TimePoint> elsewhere_since_;  // while it is failing
};

}  // namespace weft::kube
