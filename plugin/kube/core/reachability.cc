// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/reachability.h"

namespace weft::kube {

void Reachability::on_report(TimePoint now, const MeshReport& report, const std::string& node,
                             const IpAddr& internal) {
  if (report.connected.contains(internal)) {
    *this = Reachability();
    return;
  }
  // Without this evidence, a failing InternalIP is an outage, which weaver must keep reporting.
  const auto seen = report.seen_at.find(node);
  const bool elsewhere =
      seen != report.seen_at.end() && seen->second.size() > seen->second.count(internal);
  if (!elsewhere) given_up_ = false;
  if (!report.failing.contains(internal)) {
    // In a partial mesh, a node can return without ever connecting to us.
    if (seen != report.seen_at.end()) falls_back_ = false;
    failing_since_.reset();
    elsewhere_since_.reset();
    return;
  }
  if (!failing_since_) failing_since_ = now;
  if (now - *failing_since_ >= kFallBackAfter) falls_back_ = true;
  if (!elsewhere) {
    elsewhere_since_.reset();
    return;
  }
  if (!elsewhere_since_) elsewhere_since_ = now;
  if (now - *elsewhere_since_ >= kGiveUpAfter) remote_ = true;
  given_up_ = remote_;
}

}  // namespace weft::kube
