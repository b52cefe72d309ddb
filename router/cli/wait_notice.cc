// SPDX-License-Identifier: Apache-2.0
#include "router/cli/wait_notice.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/json/parse.h"
#include "base/text.h"

namespace weft::cli {

std::string awaited(std::string_view report) {
  // Phrases of the `Degraded` sentences that explain why a request for an address waits. Those
  // with "given" come from an older weaver.
  constexpr std::array<std::string_view, 6> kAboutWaiting{
      "no address can be allocated", "no new address is allocated", "no address can be given",
      "no new address is given",     " waits for an address in ",   " waits to claim "};
  const auto json = parse_json(report);
  if (!json.is_object() || !json.contains("Degraded")) return "";
  std::vector<std::string> out;
  for (const auto& item : json["Degraded"]) {
    const std::string sentence = item.is_string() ? item.get<std::string>() : "";
    const bool about_waiting = std::any_of(
        kAboutWaiting.begin(), kAboutWaiting.end(),
        [&](std::string_view words) { return sentence.find(words) != std::string::npos; });
    if (about_waiting) out.push_back(sentence);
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
