// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/saved_policies.h"

#include <algorithm>
#include <functional>

#include <unistd.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"

namespace weft::npc {
namespace {

// 10,000 pods are 3 MB.
constexpr std::size_t kSavedMax = std::size_t{256} * 1024 * 1024;
// Changed policies are saved soon. Pods come and go all the time, and the API server tells them
// again.
constexpr Duration kSavePolicies = std::chrono::seconds(1);
constexpr Duration kSavePods = std::chrono::seconds(30);
constexpr Duration kServerLook = std::chrono::milliseconds(100);
// A server that accepts connections and says nothing counts as away, too.
constexpr Duration kPatience = std::chrono::seconds(5);

}  // namespace

SavedPolicies::SavedPolicies(io::EventLoop& loop, Enforcer& enforcer, std::string path,
                             std::function<std::string()> server_away, kube::Log log)
    : loop_(loop),
      enforcer_(enforcer),
      path_(std::move(path)),
      server_away_(std::move(server_away)),
      log_(std::move(log)),
      looking_(loop, [this] { look(); }),
      saving_(loop, [this] { save(); }),
      started_(loop.now()) {
  looking_.arm(started_ + kServerLook);
  if (const auto saved = os::read_file(path_, kSavedMax, os::Pipe::skip)) {
    enforcer_.tell([&](NodePolicy& policy, TimePoint) { policy.recall(*saved); });
  }
}

void SavedPolicies::look() {
  // Do not restore over a list that broke off: its newer objects would be lost.
  if (told_ || synced_) return;
  if (server_away_().empty() && loop_.now() < started_ + kPatience) {
    return looking_.arm(loop_.now() + kServerLook);
  }
  const auto saved = os::read_file(path_, kSavedMax, os::Pipe::skip);
  if (!saved && saved.error().code == Errc::not_found) return;
  const auto restored = saved ? enforcer_.tell([&](NodePolicy& policy, TimePoint now) {
    return policy.restore(now, *saved);
  })
                              : Result<>(saved.error());
  if (!restored) {
    return log_(kube::line(LogLevel::warning, "policy",
                           path_ + ": " + to_string(restored.error()) +
                               "; the kernel's rules stay as they are, and new pods wait"));
  }
  log_(kube::line(LogLevel::info, "policy",
                  "the API server is unreachable: continuing with the saved policies"));
}

void SavedPolicies::on_told(Kind kind) {
  told_ = true;
  if (!synced_) return;
  const bool often = kind == Kind::pods || kind == Kind::nodes;
  save_within(often ? kSavePods : kSavePolicies);
}

void SavedPolicies::on_attached() {
  if (synced_) save_within(kSavePolicies);
}

void SavedPolicies::save_within(Duration time) {
  due_ = earliest(due_, std::max(loop_.now() + time, not_before_));
  saving_.arm(due_);
}

void SavedPolicies::on_synced() {
  synced_ = true;
  on_told(Kind::network_policies);
}

void SavedPolicies::save() {
  due_.reset();
  if (!synced_) return;
  const std::string text = enforcer_.policy().save();
  // 2 MB a second at most: 200,000 pods are 60 MB, and nobody is served meanwhile.
  not_before_ = loop_.now() + std::chrono::microseconds(text.size() / 2);
  // Nodes and pods tell of themselves all day, mostly what has no part in this.
  const std::size_t hash = std::hash<std::string>{}(text);
  if (written_ == hash && os::stat_file(path_)) return;
  const auto done = os::replace_file(path_, text, {.mode = 0600});
  written_ = done ? std::optional(hash) : std::nullopt;
  const std::string problem = done ? "" : path_ + ": " + to_string(done.error());
  if (!problem.empty() && problem != problem_) {
    log_(kube::line(
        LogLevel::warning, "policy",
        problem + "; a restart while the API server is unreachable would use outdated policies"));
  }
  problem_ = problem;
}

}  // namespace weft::npc
