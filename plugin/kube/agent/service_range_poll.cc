// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/service_range_poll.h"

#include <utility>

#include "plugin/kube/core/service_range.h"

namespace weft::kube {
namespace {

constexpr std::chrono::seconds kServiceRangeInterval{30};
// Pods have no network while weaver waits, and a late response only costs a restart.
constexpr std::chrono::milliseconds kServiceRangePatience{500};

}  // namespace

ServiceRangePoll::ServiceRangePoll(io::EventLoop& loop, Machines& machines, std::string known,
                                   std::function<void()> on_news)
    : machines_(machines),
      ranges_(std::move(known)),
      on_news_(std::move(on_news)),
      settled_(!ranges_.empty()),
      poll_timer_(loop, [this] { ask(); }),
      settle_timer_(loop, [this] { settle(); }) {
  poll_timer_.arm(loop.now());
  settle_timer_.arm(loop.now() + kServiceRangePatience);
}

void ServiceRangePoll::ask() {
  machines_.request(list_service_cidrs(),
                    [this](const HttpResponse* response) { on_response(response); });
}

void ServiceRangePoll::on_response(const HttpResponse* response) {
  poll_timer_.arm(machines_.now() + kServiceRangeInterval);
  if (response == nullptr) return settle();
  if (const auto found = service_ranges_in(*response)) {
    ranges_ = *found;
  } else {
    failure_ = found.error().text;
  }
  settle();
}

void ServiceRangePoll::settle() {
  settled_ = true;
  on_news_();
}

}  // namespace weft::kube
