// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/lease_guard.h"

#include <ctime>
#include <utility>

#include "router/daemon/control/log.h"

namespace weft::daemon {
namespace {

constexpr std::chrono::seconds kFenceInterval{1};
constexpr std::chrono::seconds kRenewalAwaited{10};

Duration read_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

Duration time_suspended() {
  return std::chrono::round<std::chrono::seconds>(read_clock(CLOCK_BOOTTIME) -
                                                  read_clock(CLOCK_MONOTONIC));
}

LeaseGuard::LeaseGuard(io::EventLoop& loop, const peer::Peer& peer, MeshConfig& config)
    : loop_(loop), peer_(peer), config_(config), timer_(loop, [this] { update(); }) {
  config.on_change([this] { update(); });
  update();
}

void LeaseGuard::update() {
  const bool wanted = lapsed();
  const bool ephemeral = wanted || peer_.node().members().guests().is_ephemeral(config_.self());
  if (ephemeral) timer_.arm(loop_.now() + kFenceInterval);
  const auto done = fence_.keep(wanted ? linux_net::render_overlay_fence() : "");
  problem_ = done || !ephemeral ? "" : done.error().text;
  if (std::exchange(fenced_, wanted) != wanted && ephemeral) {
    log(LogLevel::info, "mesh",
        wanted ? "no valid lease: containers are disconnected from the mesh"
               : "the lease is valid");
  }
  if (wanted && loop_.now() < give_up_at_) return;
  for (const auto& then : std::exchange(waiting_, {}))
    then();
}

void LeaseGuard::await_renewal(std::function<void()> then) {
  if (waiting_.empty()) give_up_at_ = loop_.now() + kRenewalAwaited;
  waiting_.push_back(std::move(then));
}

void LeaseGuard::add_conditions(Conditions& out) const {
  if (!problem_.empty()) {
    out.push_back(
        Condition::problem("lease-fence"_code, "cannot change the table weft_fence: " + problem_));
  }
  if (!lapsed()) return;
  const trust::Guest* own = peer_.node().members().guests().find(config_.self());
  const std::string cause =
      own == nullptr || peer_.node().revoked()
          ? "it has expired or was revoked; run weave reset --force, and join again"
          : "it must reach " +
                display_name(own->lease.keeper, config_.nickname(own->lease.keeper)) +
                " to renew it";
  out.push_back(Condition::problem(
      "lease-lapsed"_code,
      "this ephemeral host has no valid lease, so its containers are disconnected from the mesh: " +
          cause));
}

}  // namespace weft::daemon
