// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/weave_rules.h"

#include <utility>

namespace weft::npc {

WeaveRules::WeaveRules(io::EventLoop& loop, Parts parts, kube::Log log)
    : loop_(loop),
      parts_(std::move(parts)),
      log_(std::move(log)),
      timer_(loop, [this] { look(); }),
      helper_(loop) {}

void WeaveRules::look() {
  if (!parts_.outdated()) return start();
  // Nothing else waits there, so it is taken.
  helper_.run([this, remove = parts_.remove]() -> io::HelperThread::Then {
    return [this, removed = remove()] {
      on_removed(removed);
    };
  });
}

void WeaveRules::on_removed(const netfilter::WeaveRemoved& removed) const {
  if (removed.any()) {
    log_(kube::line(LogLevel::info, "policy",
                    "removed the rules left by Weave's weave-npc: " + removed.text()));
  }
  for (const std::string& problem : removed.problems)
    log_(kube::line(LogLevel::warning, "policy", problem));
}

}  // namespace weft::npc
