// SPDX-License-Identifier: Apache-2.0
// The node's part in failure detection: neighbors that are silent or stalled, suspicions that make
// other hosts probe a resting link (`watch1`), and peers that no frame can reach.
#include <algorithm>
#include <array>
#include <utility>

#include "gossip/internal/node_limits.h"
#include "gossip/node.h"

namespace weft::gossip {

void Node::on_overlay_answering(TimePoint now, LinkId id, bool answering, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr) return;
  link->silent = !answering;
  if (answering && std::exchange(link->cut, false)) connector_due_ = true;
  if (!answering || !std::exchange(link->stalled, false)) return;
  log(LogLevel::info, *link, "the peer responds again");
  request_routes();
  exchange_.on_established(now, link->theirs->name);
  carry_out_topology();
}

void Node::on_overlay_stalled(TimePoint now, LinkId id, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->established || std::exchange(link->stalled, true)) return;
  // With so few connections, the stalled ones may be all that holds the mesh together.
  const bool scarce =
      discovery_.is_partial() && !config_.partial_mesh && config_.conn_limit < kSharingLimitMin;
  // An older host would stay healthy: it reports a peer only when no connection leads there.
  const bool misleads = std::ranges::any_of(links_.connections(), [link](const PeerLink* other) {
    return other != link && !other->theirs->watch;
  });
  if (scarce || misleads) {
    return close_link(id,
                      {.reason = "the peer's weaver does not respond", .end = LinkEnd::no_overlay});
  }
  log(LogLevel::warning, *link,
      "the peer's host is up, but its weaver does not respond; routing around it");
  request_routes();
  exchange_.on_stalled(now, link->theirs->name);
}

void Node::on_overlay_lossy(TimePoint now, LinkId id, bool lossy, Effects& out) {
  const EventScope event(*this, now, out);
  if (auto* link = links_.find(id)) link->lossy = lossy;
}

void Node::on_overlay_overdue(TimePoint now, LinkId id, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link != nullptr && link->ready) spread_suspicion(*link, PeerName());
}

// | name 6 |  Later versions may append fields.
void Node::on_suspicion(const PeerLink& from, ByteView body) {
  constexpr std::size_t kNameSize = 6;
  if (body.size() < kNameSize) return;
  std::uint64_t name = 0;
  for (const Byte byte : body.first(kNameSize))
    name = name << 8U | std::to_integer<std::uint64_t>(byte);
  auto* suspect = links_.neighbour(PeerName::from_u48(name));
  if (suspect == nullptr || !spread_suspicion(*suspect, from.theirs->name)) return;
  out_->emplace_back(Suspected{suspect->theirs->name});
}

// Only the suspect's neighbors need to know, and `from` has told those that it is connected to.
bool Node::spread_suspicion(PeerLink& suspect, PeerName from) {
  if (suspect.suspected_at && now_ - *suspect.suspected_at < kSuspicionInterval) return false;
  suspect.suspected_at = now_;
  const PeerName name = suspect.theirs->name;
  std::array<Byte, 8> wide{};
  store_u64(wide, name.value());
  for (const auto& [peer, id] : links_.table()) {
    PeerLink& link = *links_.find(id);
    if (!link.theirs->watch || peer == from || topology_.connection(name, peer) == nullptr)
      continue;
    if (from.known() && topology_.connection(from, peer) != nullptr) continue;
    outbox_.send(link, Tag::suspicion, ByteView(wide).last(6));
  }
  return true;
}

// A pending link has no heartbeats. If the peer has moved, only TCP's timeout would end it, and
// until then it would swallow the unicast gossip for that peer.
void Node::note_abandoned_links() {
  for (const auto& [peer, id] : links_.table()) {
    PeerLink& link = *links_.find(id);
    if (link.established || !link.delta || topology_.connection(peer, config_.name) != nullptr) {
      link.listed = !link.established && link.delta;
      link.unlisted_since.reset();
    } else if (link.listed) {
      if (!link.unlisted_since) link.unlisted_since = now_;
      timers_.arm_by(Timer::abandoned_links, *link.unlisted_since + kAbandonedAfter);
    }
  }
}

void Node::close_abandoned_links() {
  settle_routes();
  std::vector<LinkId> abandoned;
  for (const PeerLink* link : links_.connections()) {
    if (link->unlisted_since && now_ - *link->unlisted_since >= kAbandonedAfter) {
      abandoned.push_back(link->id);
    }
  }
  for (const LinkId id : abandoned)
    close_link(id, {.reason = "the peer has closed its end", .end = LinkEnd::abandoned});
  note_abandoned_links();
}

void Node::note_unrouted() {
  std::map<PeerName, TimePoint> unrouted;
  if (routes_.unicast_all().size() != routes_.unicast().size()) {
    for (const auto& [peer, hop] : routes_.unicast_all()) {
      if (routes_.unicast().contains(peer)) continue;
      const auto before = unrouted_since_.find(peer);
      unrouted.emplace(peer, before == unrouted_since_.end() ? now_ : before->second);
    }
  }
  unrouted_since_ = std::move(unrouted);
}

}  // namespace weft::gossip
