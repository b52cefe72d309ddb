// SPDX-License-Identifier: Apache-2.0
// Timers of the node: periodic gossip, deferred updates and routes, garbage collection, the time
// limits of links, and the connector's turn.
#include <algorithm>
#include <utility>

#include "gossip/envelope_wire.h"
#include "gossip/internal/node_limits.h"
#include "gossip/node.h"

namespace weft::gossip {

bool Node::within_reach(Endpoint at, PeerName peer) const {
  if (peer.known()) return routes_.unicast_all().contains(peer);
  for (const auto& [name, record] : topology_.peers()) {
    for (const auto& connection : record.connections) {
      const auto address = connection.remote_address.endpoint();
      if (address && address->ip == at.ip) return true;
    }
  }
  return false;
}

void Node::start() {
  if (started_) return;
  started_ = true;
  timers_.arm(Timer::gossip, now_ + kGossipInterval);
}

void Node::on_deadline(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  timers_.run_expired(now, [this](Timer timer) { on_timer(timer); });
}

void Node::on_timer(Timer timer) {
  switch (timer) {
    case Timer::links:
      return tend_links();
    case Timer::answers:
      return answer_strangers();
    case Timer::collection:
      return collect_peers();
    case Timer::routes:
      return recalculate_routes();
    case Timer::limit:
      // Newcomers that were let in beyond the limit find other neighbours; then some connection is
      // redundant.
      return shed(config_.conn_limit, "again");
    case Timer::spare_links:
      return close_spare_links();
    case Timer::abandoned_links:
      return close_abandoned_links();
    case Timer::topology:
      settle_routes();
      exchange_.on_deadline(now_);
      return carry_out_topology();
    case Timer::gossip:
      return gossip_periodically();
    case Timer::trust:
      trust_.on_deadline(now_);
      return carry_out_trust();
    case Timer::connector:
      connector_due_ = true;
      return;
    case Timer::discovery:
      return run_connector_now();
    case Timer::address_checks:
      return run_checks();
    case Timer::count:
      return;
  }
}

std::optional<TimePoint> Node::next_deadline() const {
  return timers_.next();
}

void Node::finish() {
  carry_out_trust();
  while (yielded() && !links_.all().empty())
    close_link(links_.all().begin()->first, {.reason = "this host is a clone"});
  while (const auto id = outbox_.take_overfull())
    close_link(*id, {.reason = "the peer does not read the data sent to it"});
  trust_.on_event_end();
  carry_out_trust();
  timers_.cancel(Timer::trust);
  timers_.arm_by(Timer::trust, trust_.next_deadline());
  timers_.cancel(Timer::topology);
  timers_.arm_by(Timer::topology, exchange_.next_deadline());
  if (!std::exchange(connector_due_, false)) return;
  auto next_turn = connector_ran_at_ ? *connector_ran_at_ + kConnectorPause : now_;
  if (next_turn <= now_) return run_connector();
  timers_.arm_by(Timer::connector, next_turn);
}

void Node::run_connector_now() {
  connector_due_ = true;
  connector_ran_at_.reset();
}

void Node::request_routes() {
  if (timers_.armed(Timer::routes)) return;
  routes_back_off_ =
      topology_.peers().size() > LinkPlan::kFullMeshMax && !prompt_routes_.take(now_);
  timers_.arm(Timer::routes, now_ + (routes_back_off_ ? kRoutesDelayBusy : kRoutesDelay));
}

bool Node::are_routes_held_back() const {
  return routes_back_off_ && timers_.armed(Timer::routes);
}

void Node::settle_routes() {
  if (timers_.cancel(Timer::routes)) recalculate_routes();
}

void Node::recalculate_routes() {
  const bool routes = routes_.recalculate(topology_.peers());
  const bool hosts = find_pairing_hosts();
  if (routes || hosts) out_->emplace_back(RoutesChanged{});
  // Discovery needs current routes, so an earlier run would end their back-off.
  timers_.arm_unless_armed(Timer::discovery,
                           now_ + (routes_back_off_ ? kRoutesDelayBusy : kDiscoveryDelay));
  send_statements();
  // Enforce the limit later: the caller may be using a connection that would be closed.
  if (config_.conn_limit != 0 && links_.table().size() > config_.conn_limit)
    timers_.arm(Timer::limit, now_);
  if (may_close_spare_links()) timers_.arm_by(Timer::spare_links, now_ + kSpareLinksDelay);
  note_unrouted();
  note_abandoned_links();
  exchange_.on_routes_settled();
  carry_out_topology();
}

void Node::schedule_collection() {
  if (!collect_latest_) collect_latest_ = now_ + kCollectDelayMax;
  timers_.arm(Timer::collection, std::min(now_ + kCollectDelay, *collect_latest_));
}

void Node::collect_peers() {
  timers_.cancel(Timer::collection);
  collect_latest_.reset();
  settle_routes();
  auto kept = routes_.unicast_all();
  for (const auto& [name, record] : topology_.peers()) {
    if (signing_.is_excluded(record)) kept.erase(name);
  }
  auto gone = topology_.collect(kept);
  if (gone.empty()) return;
  for (auto peer : gone) {
    // Others' records still name an excluded host, and each name needs an entry.
    if (routes_.unicast_all().contains(peer)) topology_.introduce({.name = peer});
    trust_.on_peer_gone(peer);
    plan_.forget(peer);
    out_->emplace_back(
        LogLine{LogLevel::info, "mesh", peer.text(), "", "peer removed: unreachable"});
    out_->emplace_back(PeerGone{peer});
  }
  exchange_.repair_short_id(now_);
  request_routes();
}

void Node::gossip_periodically() {
  timers_.arm(Timer::gossip, now_ + kGossipInterval);
  // A comparison repairs both ends, so a few suffice. All channels then share one packet.
  constexpr std::size_t kPartnersMax = 4;
  const bool large = topology_.peers().size() > LinkPlan::kFullMeshMax;
  settle_routes();
  auto partners = large ? exchange_.some_neighbours(PeerName(), true) : std::vector<PeerName>();
  partners.resize(std::min(partners.size(), kPartnersMax));
  for (auto channel : own_channels(channels_)) {
    // Most meshes have no signed configuration.
    if (channel == to_string(Channel::config) && !channels_.hash(now_, Channel::config)) continue;
    // All would find the same difference, which is under way, and send it to us.
    const bool compared = exchange_.amid_changes() && channel == to_string(Channel::topology);
    gossip_to_some(channel, PeerName(), Datum{.everything = true}, compared || large);
    for (const PeerName peer : partners) {
      PeerLink* link = links_.neighbour(peer);
      if (link != nullptr && !compared) outbox_.gossip(*link, channel, Datum{.everything = true});
    }
  }
  trust_.on_gossip_round();
  carry_out_trust();
}

void Node::tend_links() {
  std::vector<LinkId> late;
  for (const auto& [id, link] : links_.all()) {
    const auto deadline = link.stream ? link.stream->next_deadline() : std::nullopt;
    if (deadline && *deadline <= now_) late.push_back(id);
  }
  for (auto id : late) {
    auto* link = links_.find(id);
    if (link == nullptr) continue;
    if (link->lossy) link->stream->on_sign_of_life(now_);
    Bytes heartbeat;
    link->stream->on_deadline(now_, heartbeat);
    if (!heartbeat.empty()) outbox_.send_framed(*link, std::move(heartbeat));
    if (!link->stream->failed()) continue;
    if (!link->outbound && !link->theirs) link->silent = true;
    close_link(id, {.reason = link->stream->error()});
  }
  timers_.cancel(Timer::links);
  for (const auto& [id, link] : links_.all()) {
    if (link.stream) timers_.arm_by(Timer::links, link.stream->next_deadline());
  }
}

void Node::run_connector() {
  if (yielded()) return;
  connector_ran_at_ = now_;
  const auto discovery_at = timers_.at(Timer::discovery);
  if (!discovery_at || *discovery_at <= now_) {
    timers_.cancel(Timer::discovery);
    // Summaries cover only peers with a route. With stale routes, each peer that we dial would
    // send us the topology again.
    settle_routes();
    discovery_.refresh(now_, {.topology = topology_,
                              .table = links_.table(),
                              .connector = connector_,
                              .book = book_,
                              .plan = plan_});
    cancel_unneeded_handshakes();
  }
  const Connector::Surroundings around = surroundings();
  auto plan = connector_.plan(now_, around);
  timers_.cancel(Timer::connector);
  if (const auto next = earliest(connector_.next_deadline(), discovery_.next_deadline()))
    timers_.arm(Timer::connector, std::max(*next, now_ + kConnectorPause));
  for (auto& host : plan.resolve)
    out_->emplace_back(Resolve{std::move(host)});
  for (auto to : plan.dial) {
    const auto beside = around.beside.find(to);
    const auto& link =
        links_.add({.outbound = true,
                    .remote = to,
                    .proxy_target = connector_.proxy_target(to),
                    .accept_new = connector_.is_direct(to),
                    .beside = beside == around.beside.end() ? PeerName() : beside->second});
    out_->emplace_back(Dial{link.id, to, link.proxy_target});
  }
}

Connector::Surroundings Node::surroundings() const {
  Connector::Surroundings around{
      .connections = links_.table().size(),
      .discovered = &discovery_.found(),
      .within_reach = [this](Endpoint at, PeerName peer) { return within_reach(at, peer); },
      .order = config_.name.value(),
      .beside = dials_beside()};
  if (discovery_.is_partial()) {
    around.is_unneeded = [this](Endpoint at, PeerName peer, bool refused) {
      return is_unneeded_target(at, peer, refused);
    };
  }
  for (const auto* link : links_.connections()) {
    around.peers.insert(link->theirs->name);
    around.remotes.insert(link->remote);
    if (!link->outbound) around.inbound_ips.insert(link->remote.ip);
  }
  return around;
}

}  // namespace weft::gossip
