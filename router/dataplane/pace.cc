// SPDX-License-Identifier: Apache-2.0
// Decides how closely each link's path is monitored. Links with traffic and a few watched neighbors
// keep fast heartbeats, and the others rest. docs/wire/swift.md.
#include <algorithm>

#include "router/dataplane/dataplane.h"

namespace weft::dataplane {
namespace {

// A link counts as busy for this long after its last reported unicast frame.
constexpr std::chrono::seconds kBusyFor{30};
// Idle neighbors that keep fast heartbeats. A host with no more links than this rests none.
constexpr std::size_t kWatchedCount = 4;

}  // namespace

void Dataplane::note_use(TimePoint now, overlay::InUse use, Output& out) {
  if (use_filter_.admit(now, use)) on_use(now, use, out);
}

void Dataplane::on_use(TimePoint now, overlay::InUse use, Output& out) {
  now_ = now;
  const auto hop = forwarding_.routes().next_hop(use.peer);
  if (use.own && pairs_ && hop != use.peer) on_pair_traffic(now, use.peer, out);
  const bool has_direct_path = hop != use.peer && pairs_ && pairs_->has_path(use.peer);
  // A link is better than relays. It is better than a direct path only if the kernel can carry it.
  if (use.own && hop != use.peer && (!has_direct_path || kernel_)) out.in_use.push_back(use.peer);
  Link* link = hop && !(use.own && has_direct_path) ? find(*hop) : nullptr;
  if (link == nullptr) return;
  out.in_use.push_back(link->peer);
  link->busy_until = now + kBusyFor;
  settle_pace(*link);
  reschedule(*link);
}

// The kernel's programs send no reports; they only stamp the time of the last frame.
void Dataplane::poll_kernel_use(TimePoint now, Output& out) {
  for (const PeerName peer : kernel_->newly_used(now, routes_))
    note_use(now, {.peer = peer, .own = true}, out);
}

void Dataplane::settle_pace(Link& link) {
  if (!link.swift) return;
  const bool busy = now_ < link.busy_until;
  const swift::Pace idle = link.watched ? swift::Pace::watched : swift::Pace::resting;
  link.swift->set_pace(now_, busy ? swift::Pace::busy : idle);
}

// Each host watches the neighbors that follow it in the order of names, so that the work is spread
// evenly, and every host of a full mesh has the same number of watchers.
void Dataplane::choose_watched() {
  const auto next = std::ranges::upper_bound(links_by_peer_, config_.name, {},
                                             [](const auto& entry) { return entry.first; });
  const auto first = static_cast<std::size_t>(next - links_by_peer_.begin());
  std::size_t watched = 0;
  for (std::size_t i = 0; i < links_by_peer_.size(); ++i) {
    Link& link = *links_by_peer_[(first + i) % links_by_peer_.size()].second;
    link.watched = link.on_swift() && watched < kWatchedCount;
    if (link.watched) ++watched;
    settle_pace(link);
  }
}

void Dataplane::on_suspected(TimePoint now, PeerName peer) {
  now_ = now;
  Link* link = find(peer);
  if (link == nullptr || !link->swift) return;
  link->swift->probe_now(now);
  reschedule(*link);
}

}  // namespace weft::dataplane
