// SPDX-License-Identifier: Apache-2.0
// Polls the cluster's ServiceCIDR objects, whose ranges weaver needs to filter ClusterIPs.
#pragma once

#include <functional>
#include <string>

#include "plugin/kube/agent/machines.h"

namespace weft::kube {

class ServiceRangePoll {
 public:
  // `loop` and `machines` outlive this. `known` is from the last run. `on_news` is called whenever
  // ranges() or is_settled() may have changed.
  ServiceRangePoll(io::EventLoop& loop, Machines& machines, std::string known,
                   std::function<void()> on_news);

  // Whether weaver should start without waiting any longer for the first response.
  bool is_settled() const { return settled_; }
  // A value of --service-range, which a failed request leaves unchanged. Empty: unknown.
  const std::string& ranges() const { return ranges_; }
  // Why the last request gave no ranges.
  const std::string& failure() const { return failure_; }

 private:
  void ask();
  void on_response(const HttpResponse* response);
  void settle();

  Machines& machines_;
  std::string ranges_;
  std::function<void()> on_news_;
  std::string failure_ = "the API server has not answered";
  bool settled_;
  io::Timer poll_timer_, settle_timer_;
};

}  // namespace weft::kube
