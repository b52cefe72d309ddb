// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/lease_guard.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "router/daemon/control/log.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

constexpr std::chrono::seconds kFenceInterval{1};
constexpr std::chrono::seconds kOwnersAwaited{10};
constexpr std::chrono::seconds kRevocationAwaited{15};
// The token file may be renewed at any time.
constexpr std::chrono::seconds kRejoinInterval{5};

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

LeaseGuard::LeaseGuard(io::EventLoop& loop, const peer::Peer& peer, MeshConfig& config,
                       const AddressMapping& mapping, Rejoin rejoin)
    : loop_(loop),
      peer_(peer),
      config_(config),
      mapping_(mapping),
      rejoin_(std::move(rejoin)),
      started_(loop.now()),
      timer_(loop, [this] { update(); }) {
  config.on_change([this] { update(); });
  // The peer has not restored its addresses yet.
  if (peer_.is_fenced(started_)) keep_table();
  timer_.arm(started_);
}

void LeaseGuard::update() {
  const bool ended = peer_.is_fenced(loop_.now());
  const bool active =
      ended || inherited_ || !peer_.denied().empty() || !table_.empty() || !problem_.empty();
  if (active || peer_.node().members().guests().is_ephemeral(config_.self()) ||
      peer_.leases().has_lapsed(loop_.now()))
    timer_.arm(loop_.now() + kFenceInterval);
  if (!active || (inherited_ && !ended && awaits_owners())) return;
  keep_table();
  try_rejoin();
}

bool LeaseGuard::awaits_owners() const {
  if (peer_.allocator() == nullptr || loop_.now() >= started_ + kOwnersAwaited) return false;
  return std::ranges::any_of(peer_.allocator()->status().strays,
                             [](const ipam::StrayStatus& stray) { return !stray.denied; });
}

std::string LeaseGuard::wanted_table() const {
  if (peer_.is_fenced(loop_.now())) return linux_net::render_overlay_fence();
  std::vector<IpAddr> addresses;
  for (const Ipv4Addr number : peer_.denied()) {
    addresses.emplace_back(number);  // a container may be older than the setting of families
    if (mapping_.has(Family::ipv6)) addresses.push_back(mapping_.in(Family::ipv6, number));
  }
  return linux_net::render_address_fence(addresses);
}

void LeaseGuard::keep_table() {
  inherited_ = false;
  const std::string wanted = wanted_table();
  const auto done = fence_.keep(wanted);
  problem_ = done ? "" : done.error().text;
  if (std::exchange(table_, wanted) == wanted) return;
  log(LogLevel::info, "mesh",
      fenced() ? "no valid lease: containers are disconnected from the mesh"
               : "addresses that are disconnected because other hosts own them: " +
                     std::to_string(peer_.denied().size()));
}

void LeaseGuard::try_rejoin() {
  if (loop_.now() < rejoin_at_ || !peer_.should_rejoin(loop_.now())) return;
  // A roster omits revoked hosts too, and may overtake the revocation.
  const auto& expiries = peer_.node().members().guests().expiries();
  const auto own = expiries.find(config_.self());
  if (own != expiries.end() && !own->second.signer.known() &&
      !std::exchange(awaited_revocation_, true)) {
    rejoin_at_ = loop_.now() + kRevocationAwaited;
    return;
  }
  rejoin_at_ = loop_.now() + kRejoinInterval;
  // Once the host is admitted again, only the fence keeps its addresses out of the mesh.
  const auto begun = problem_.empty() ? rejoin_() : Failure{problem_};
  rejoin_obstacle_ = begun ? "" : begun.error().text;
}

void LeaseGuard::add_conditions(Conditions& out) const {
  if (!problem_.empty()) {
    out.push_back(
        Condition::problem("lease-fence"_code, "cannot change the table weft_fence: " + problem_));
  }
  if (peer_.leases().has_lapsed(loop_.now())) {
    out.push_back(Condition::problem("lease-lapsed"_code,
                                     "this ephemeral host has no valid lease, so " + why_lapsed()));
  }
}

std::string LeaseGuard::why_lapsed() const {
  const trust::Guest* own = peer_.node().members().guests().find(config_.self());
  if (!peer_.is_fenced(loop_.now())) {
    if (own == nullptr)
      return "it may expire: its admission has ended; run weave reset --force, and join again";
    const PeerName keeper = own->lease.keeper;
    const std::string label = display_name(keeper, config_.nickname(keeper));
    if (!config_.has_departed(keeper))
      return "it may expire: it must reach " + label + " to renew it";
    return "it may expire: " + label +
           ", which renews it, was removed; run with the admin key: weave revoke " + keeper.text();
  }
  const std::string obstacle =
      rejoin_obstacle_.empty() ? "" : ", and cannot return by itself (" + rejoin_obstacle_ + ")";
  return "its containers are disconnected from the mesh: it has expired or was revoked" + obstacle +
         "; if that lasts, remove its containers, undo any weave setup with --remove, run weave "
         "reset --force, "
         "and join again";
}

bool LeaseGuard::fenced() const {
  return inherited_ || peer_.is_fenced(loop_.now());
}

}  // namespace weft::daemon
