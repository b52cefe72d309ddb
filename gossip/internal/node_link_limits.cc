// SPDX-License-Identifier: Apache-2.0
// Keeps the number of connections bounded: who is admitted at the connection limit, and which
// connections are closed at that limit or in a partial mesh. docs/wire/gossip.md.
#include <algorithm>
#include <tuple>

#include "gossip/internal/node_limits.h"
#include "gossip/node.h"

namespace weft::gossip {
namespace {

// A seed that all hosts have joined through may be too busy to establish its own connections. It
// keeps enough of the others in any case, namely those that their scores select.
bool is_hub(const PeerRecord& record) {
  return record.connections.size() > LinkPlan::kCloseAbove;
}

}  // namespace

bool Node::admit_at_limit(PeerLink& link) {
  if (config_.conn_limit == 0) return true;
  // With so few connections, all can fail at once. They were kept for lack of an alternative, and
  // would now lead the rest of the mesh to hosts that it has already given up.
  if (config_.conn_limit < kSharingLimitMin &&
      std::ranges::all_of(links_.connections(), &PeerLink::silent)) {
    while (!links_.table().empty()) {
      close_link(
          links_.table().begin()->second,
          {.reason = "no answer, and another host has connected", .end = LinkEnd::no_overlay});
    }
  }
  if (links_.table().size() < config_.conn_limit) return true;
  settle_routes();
  if (let_in(*link.theirs)) {
    shed(config_.conn_limit - 1, "to make room for a new host");
    return true;
  }
  close_link(link.id, {.reason = "connection limit (" + std::to_string(config_.conn_limit) +
                                 ") reached on this host",
                       .end = LinkEnd::at_limit});
  return false;
}

bool Node::let_in(const Introduction& newcomer) const {
  const std::size_t reserve = std::max(kNewcomerReserve, config_.conn_limit / 4);
  if (links_.table().size() >= config_.conn_limit + reserve) return false;
  if (!routes_.unicast_all().contains(newcomer.name)) return true;
  const auto* known = topology_.find(newcomer.name);
  if (known == nullptr) return true;
  // The known routes lead to the previous run of a restarted host, not to it. Until an old
  // neighbor notices, perhaps nobody else leads to the new run.
  if (known->uid != PeerUid{} && known->uid != newcomer.uid) return true;
  // A mesh that grows host by host fills all places, and its newest hosts would get none.
  return config_.discovery && config_.conn_limit >= kSharingLimitMin &&
         known->connections.size() < config_.conn_limit / 2;
}

void Node::shed(std::size_t keep, std::string_view why) {
  if (links_.table().size() <= keep) return;
  // Peers with few connections keep theirs. Of the others, discovered links go first, then links
  // that others dialed, and the operator's own targets last.
  const auto rank = [&](const PeerLink& link) {
    const auto* record = topology_.find(link.theirs->name);
    const bool few = config_.conn_limit >= kSharingLimitMin && record != nullptr &&
                     record->connections.size() <= config_.conn_limit / 2;
    const int dialed = connector_.is_direct(link.remote) ? 2 : 0;
    return (few ? 3 : 0) + (link.outbound ? dialed : 1);
  };
  std::vector<std::tuple<int, std::uint64_t, LinkId>> order;
  for (const auto* link : links_.connections())
    order.emplace_back(rank(*link), rng_.next(), link->id);
  std::sort(order.begin(), order.end());
  for (const auto& [rank_of, ticket, id] : order) {
    if (!routes_.redundant(links_.find(id)->theirs->name)) continue;
    auto reason = "closed " + std::string(why) + ": connection limit (" +
                  std::to_string(config_.conn_limit) +
                  ") reached on this host, and the peer is reachable through other hosts";
    return close_link(id, {.reason = reason, .end = LinkEnd::at_limit});
  }
}

void Node::on_traffic(TimePoint now, PeerName peer, Effects& out) {
  const EventScope event(*this, now, out);
  if (!config_.partial_mesh || topology_.find(peer) == nullptr) return;
  if (!plan_.on_traffic(now, peer) || links_.table().contains(peer)) return;
  discovery_.on_busy_peer();
  run_connector_now();
}

bool Node::may_close_spare_links() const {
  return config_.partial_mesh && config_.discovery &&
         topology_.peers().size() > LinkPlan::kCloseAbove;
}

// Only the end that dialed closes a connection, since only it knows why it wanted it. Peers without
// `watch1` form a full mesh, and would dial again.
void Node::close_spare_links() {
  if (!may_close_spare_links()) return;
  settle_routes();
  std::vector<LinkId> spare;
  bool later = false;
  for (const PeerLink* link : links_.connections()) {
    const PeerName peer = link->theirs->name;
    if (!link->outbound || !link->theirs->watch || !link->proxy_target.empty() ||
        discovery_.wants(peer) ||
        LinkPlan::selects(config_.name, peer, LinkPlan::kKept, topology_.peers().size())) {
      continue;
    }
    const PeerRecord* record = topology_.find(peer);
    if (plan_.was_used(now_, peer)) {
      later = true;
    } else if (record != nullptr &&
               (is_hub(*record) || LinkPlan::is_well_connected(topology_, *record))) {
      spare.push_back(link->id);
    }
  }
  if (later) timers_.arm(Timer::spare_links, now_ + kGossipInterval);
  if (spare.empty() || !LinkPlan::is_well_connected(topology_, topology_.self())) return;
  for (const LinkId id : spare)
    close_link(id, {.reason = "not needed in a mesh of this size", .end = LinkEnd::spare});
  run_connector_now();
}

bool Node::is_unneeded_target(Endpoint at, PeerName peer, bool refused) const {
  if (!peer.known()) peer = discovery_.peer_at(at);
  return routes_.unicast_all().contains(peer) &&
         !discovery_.needs_target(peer, links_.table().size(), refused);
}

// A seed answers few handshakes at a time. A host that has joined meanwhile leaves its place in
// the queue to those that have not.
void Node::cancel_unneeded_handshakes() {
  if (!discovery_.is_partial()) return;
  std::vector<LinkId> unneeded;
  for (const auto& [id, link] : links_.all()) {
    if (link.outbound && link.stream && !link.ready && link.proxy_target.empty() &&
        !link.beside.known() && !link.checks.known() && connector_.is_direct(link.remote) &&
        !discovery_.found().contains(link.remote) &&
        is_unneeded_target(link.remote, PeerName(), false)) {
      unneeded.push_back(id);
    }
  }
  for (const LinkId id : unneeded)
    close_link(id, {.reason = "not needed: other hosts lead there", .end = LinkEnd::spare});
}

}  // namespace weft::gossip
