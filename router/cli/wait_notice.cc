// SPDX-License-Identifier: Apache-2.0
#include "router/cli/wait_notice.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/json/conditions.h"
#include "base/json/parse.h"
#include "base/text.h"

namespace weft::cli {

std::string awaited(std::string_view report) {
  constexpr std::array kAboutWaiting{"ipam-no-consensus"_code, "state-not-stored"_code,
                                     "address-request-waiting"_code};
  std::vector<std::string> out;
  for (const Condition& condition : conditions_in(parse_json(report))) {
    const bool about_waiting = std::ranges::find(kAboutWaiting, condition.code,
                                                 &ConditionCode::text) != kAboutWaiting.end();
    if (about_waiting) out.push_back(condition.text);
  }
  return join(out, "\n");
}

WaitNotice::WaitNotice(Duration patience, std::function<void()> notify)
    : thread_([this, patience, notify = std::move(notify)] {
        std::unique_lock lock(mutex_);
        if (done_changed_.wait_for(lock, patience, [this] { return done_; })) return;
        lock.unlock();
        notify();
      }) {}

WaitNotice::~WaitNotice() {
  {
    const std::lock_guard lock(mutex_);
    done_ = true;
  }
  done_changed_.notify_one();
  thread_.join();
}

}  // namespace weft::cli
