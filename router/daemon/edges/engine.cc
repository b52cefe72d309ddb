// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/engine.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "gossip/coalesce.h"
#include "router/daemon/control/log.h"
#include "router/daemon/edges/mesh_driver.h"
#include "router/daemon/edges/packet_driver.h"
#include "router/daemon/state/state_writer.h"
#include "router/dataplane/dataplane.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

// Path-MTU news make the data plane send probes, which may make news; more rounds than this at once
// would be a fault.
constexpr int kPathMtuRoundsMax = 8;

constexpr std::chrono::milliseconds kWorthMoving{50};
// The probes and frames of one batch must fit into the workers' queues.
constexpr std::size_t kTunnelBatchMax = 16;

// Messages and the end of their stream keep their order, and wait for the disk.
bool awaits_commit(const gossip::Effect& effect) {
  return std::holds_alternative<gossip::Send>(effect) ||
         std::holds_alternative<gossip::Close>(effect) ||
         std::holds_alternative<gossip::Joined>(effect);
}

bool is_for_tunnels(const gossip::Effect& effect) {
  return std::holds_alternative<gossip::LinkReady>(effect) ||
         std::holds_alternative<gossip::OverlayControl>(effect);
}

// Nobody is told of these, and losing them in a crash breaks no promise.
bool is_cache(const peer::StoreOp& change) {
  return std::holds_alternative<peer::StoreNicknames>(change) ||
         std::holds_alternative<peer::StoreAddressBook>(change);
}

bool is_of_containers(const peer::StoreOp& change) {
  return std::holds_alternative<ipam::effect::StoreOwned>(change) ||
         std::holds_alternative<peer::StoreName>(change);
}

template <class T>
void move_to_end(std::vector<T>& from, std::vector<T>& to) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
  from.clear();
}

// If several peers have the same ID, the peer with the lowest name keeps it.
std::map<PeerName, ShortId> short_ids(const gossip::Topology& topology) {
  std::map<ShortId, PeerName> owners;
  for (const auto& [name, record] : topology.peers()) {
    if (record.short_id) owners.emplace(*record.short_id, name);
  }
  std::map<PeerName, ShortId> ids;
  for (const auto& [id, peer] : owners)
    ids.emplace(peer, id);
  return ids;
}

}  // namespace

Engine::Engine(Parts parts)
    : parts_(parts),
      timer_(parts_.loop, [this] { on_timer(); }),
      stall_(parts_.loop, [this] { on_stall(); }) {
  parts_.state.on_recovery([this] { on_recovery(); });
  parts_.dataplane.find_detours_by([this](PeerName neighbor) {
    return parts_.peer.node().routes().redundant_for_frames(neighbor);
  });
  parts_.dataplane.find_local_addresses_by([this](Ipv4Addr address) {
    const std::string holder = parts_.peer.allocator()->holder(address);
    return !holder.empty() && holder != ipam::kReservedOwner;
  });
}
Engine::~Engine() = default;

void Engine::attach(MeshDriver& mesh, PacketDriver& packets) {
  mesh_ = &mesh;
  packets_ = &packets;
  parts_.dataplane.find_stalls_by([&mesh](gossip::LinkId link) { return mesh.acknowledges(link); });
}

void Engine::with_peer(const PeerCall& call) {
  call(parts_.loop.now(), pending_);
  schedule();
}

void Engine::with_packets(const PacketCall& call) {
  TimePoint now = parts_.loop.now();
  call(now, output_);
  std::vector<PathMtu> news;
  for (int round = 0; round < kPathMtuRoundsMax; ++round) {
    parts_.dataplane.flush(now, output_);
    packets_->send(output_, news);
    pass_on_events();
    output_.clear();
    if (news.empty()) break;
    for (const PathMtu& n : std::exchange(news, {})) {
      parts_.dataplane.on_path_mtu(now, n.link, n.mtu, output_);
    }
  }
  arm();
}

void Engine::after_commit(std::function<void()> done) {
  after_commit_.push_back(std::move(done));
  schedule();
}

void Engine::expect_reply(ipam::RequestId id, IpamCallback done,
                          std::optional<AddressRequest> asked) {
  callbacks_[id] = std::move(done);
  if (asked) address_requests_[id] = std::move(*asked);
}

void Engine::drop_reply(ipam::RequestId id) {
  callbacks_.erase(id);
  address_requests_.erase(id);
}

void Engine::schedule() {
  if (std::exchange(scheduled_, true)) return;
  parts_.loop.post([this] { flush(); });
}

void Engine::Turn::append(Turn later) {
  move_to_end(later.effects.store, effects.store);
  move_to_end(later.effects.mesh, effects.mesh);
  move_to_end(later.effects.replies, effects.replies);
  move_to_end(later.done, done);
  if (later.effects.departure) effects.departure = later.effects.departure;
}

void Engine::flush() {
  scheduled_ = false;
  Turn turn{.effects = std::exchange(pending_, {}), .done = std::exchange(after_commit_, {})};
  peer::PeerEffects& effects = turn.effects;
  parts_.state.write(effects.store);
  const bool waits = !waiting_.empty() || !std::ranges::all_of(effects.store, is_cache) ||
                     (!turn.done.empty() && parts_.state.busy());
  if (containers_changed_ && std::ranges::any_of(effects.store, is_of_containers)) {
    containers_changed_();
  }
  std::erase_if(effects.store, [](const peer::StoreOp& change) {
    return !std::holds_alternative<ipam::effect::StoreRing>(change);
  });
  if (effects.pod_news && pod_news_) pod_news_();
  if (effects.config_news && config_news_) config_news_();
  gossip::Effects at_once;
  for (gossip::Effect& effect : std::exchange(effects.mesh, {}))
    (waits && awaits_commit(effect) ? effects.mesh : at_once).push_back(std::move(effect));
  carry_out(std::move(at_once));
  if (!effects.path_messages.empty()) {
    with_packets([&](TimePoint, auto& out) {
      for (const auto& [to, payload] : effects.path_messages)
        parts_.dataplane.send_path_message(to, payload, out);
    });
  }
  arm();
  if (!waits) return finish(std::move(turn));
  if (disk_stalls_) send_unstored({&effects});
  if (waiting_.empty()) stall_.arm(parts_.loop.now() + kDiskStall);
  const std::uint64_t batch = parts_.state.batch();
  const auto [at, added] = waiting_.try_emplace(batch);
  at->second.append(std::move(turn));
  if (added) parts_.state.when_settled([this, batch](bool stored) { on_settled(batch, stored); });
}

void Engine::on_settled(std::uint64_t batch, bool stored) {
  if (!waiting_.contains(batch)) return;
  // Later turns may tell of what this one could not store, so they share its fate.
  if (!stored) flush();
  Turn turn;
  while (!waiting_.empty() && (!stored || waiting_.begin()->first <= batch))
    turn.append(std::move(waiting_.extract(waiting_.begin()).mapped()));
  stall_.arm(waiting_.empty() ? std::nullopt : std::optional(parts_.loop.now() + kDiskStall));
  if (!stored && !std::exchange(disk_refuses_, true)) {
    log(LogLevel::error, "store",
        storage_problem() +
            "; links and pods keep working, but no new address is allocated until the file is "
            "writable");
  }
  if (std::exchange(disk_stalls_, false) || !stored) set_muted();
  if (!stored) withhold_from(turn.effects);
  finish(std::move(turn));
}

// Requests go on waiting, since the disk may only be slow. Peers cannot: they would drop the links.
void Engine::on_stall() {
  flush();
  log(LogLevel::warning, "store",
      "the disk has not completed a write in " + std::to_string(kDiskStall.count()) +
          " s; links and pods keep working, but new address allocations wait");
  disk_stalls_ = true;
  set_muted();
  std::vector<peer::PeerEffects*> turns;
  turns.reserve(waiting_.size());
  for (auto& [batch, turn] : waiting_)
    turns.push_back(&turn.effects);
  send_unstored(turns);
}

void Engine::on_recovery() {
  if (!std::exchange(disk_refuses_, false)) return;
  log(LogLevel::info, "store",
      "the state file is writable again, and all pending changes are stored");
  set_muted();
}

void Engine::set_muted() {
  with_peer([this](TimePoint now, auto& out) {
    parts_.peer.mute_ipam(now, disk_refuses_ || disk_stalls_, out);
  });
}

void Engine::send_unstored(const std::vector<peer::PeerEffects*>& turns) {
  peer::PeerEffects messages;
  for (peer::PeerEffects* turn : turns) {
    messages.store.insert(messages.store.end(), turn->store.begin(), turn->store.end());
    move_to_end(turn->mesh, messages.mesh);
  }
  withhold_from(messages);
  carry_out(std::move(messages.mesh));
}

void Engine::withhold_from(peer::PeerEffects& turn) {
  const Withheld withheld =
      withhold(parts_.state.durable(), parts_.peer.node().name(), address_requests_,
               "the address cannot be stored: " + storage_problem(), turn);
  if (withheld.taken_back.empty() && !withheld.departure && withheld.unsaid.empty()) return;
  with_peer([&](TimePoint now, auto& out) {
    for (const Withheld::Address& address : withheld.taken_back) {
      // Nobody waits for the reply, so the request has no number.
      const ipam::Release release{.owner = address.holder, .address = address.address};
      parts_.peer.on_request(now, ipam::RequestId{}, release, out);
    }
    if (withheld.departure) parts_.peer.keep_space(now, out);
    for (const gossip::LinkId link : withheld.unsaid) {
      mesh_->carry_out(gossip::Close{link});
      parts_.peer.on_mesh(now, out, &gossip::Node::on_closed, link,
                          "the address ring cannot be stored");
    }
  });
}

void Engine::finish(Turn turn) {
  if (!turn.effects.store.empty()) {
    copy_address_owners();
    if (ring_changed_) ring_changed_();
  }
  carry_out(std::move(turn.effects.mesh));
  for (const ipam::effect::Reply& reply : turn.effects.replies)
    answer(reply);
  for (const std::function<void()>& call : turn.done)
    call();
}

// Each batch for the data plane may end in a new configuration snapshot for the workers, whose cost
// grows with the mesh. So new links and control messages share a batch.
void Engine::carry_out(gossip::Effects effects) {
  gossip::coalesce(effects);
  std::vector<const gossip::Effect*> batch;
  for (const gossip::Effect& effect : effects) {
    if (is_for_tunnels(effect)) {
      batch.push_back(&effect);
      if (batch.size() == kTunnelBatchMax) pass_to_tunnels(std::exchange(batch, {}));
      continue;
    }
    if (!std::holds_alternative<gossip::Send>(effect) && !std::holds_alternative<LogLine>(effect)) {
      pass_to_tunnels(std::exchange(batch, {}));
    }
    carry_out_one(effect);
  }
  pass_to_tunnels(batch);
}

void Engine::pass_to_tunnels(const std::vector<const gossip::Effect*>& steps) {
  if (steps.empty()) return;
  with_packets([&](TimePoint now, auto& out) {
    for (const gossip::Effect* step : steps) {
      if (const auto* control = std::get_if<gossip::OverlayControl>(step)) {
        parts_.dataplane.on_control(now, control->link, control->payload, out);
      } else {
        parts_.dataplane.on_link_ready(now, std::get<gossip::LinkReady>(*step), out);
      }
    }
  });
}

void Engine::carry_out_one(const gossip::Effect& effect) {
  if (auto* line = std::get_if<LogLine>(&effect)) {
    log(*line);
  } else if (auto* gone = std::get_if<gossip::LinkGone>(&effect)) {
    with_packets([&](TimePoint now, auto&) { parts_.dataplane.on_link_gone(now, gone->link); });
  } else if (auto* message = std::get_if<gossip::ChannelMessage>(&effect)) {
    with_packets([&](TimePoint now, auto& out) {
      parts_.dataplane.on_pair_message(now, message->source, message->payload, out);
    });
  } else if (auto* joined = std::get_if<gossip::Joined>(&effect)) {
    if (joined_) joined_(*joined);
  } else if (std::holds_alternative<gossip::RoutesChanged>(effect)) {
    copy_routes();
    const std::uint64_t identities = parts_.peer.node().topology().identity_revision();
    if (std::exchange(identity_revision_, identities) == identities) return;
    note_restarts();
    // A ring that was restored from the disk may never change.
    copy_address_owners();
  } else if (auto* suspected = std::get_if<gossip::Suspected>(&effect)) {
    with_packets(
        [&](TimePoint now, auto&) { parts_.dataplane.on_suspected(now, suspected->peer); });
  } else if (auto* peer_gone = std::get_if<gossip::PeerGone>(&effect)) {
    if (parts_.dataplane.on_peer_gone(peer_gone->peer)) packets_->forget(peer_gone->peer);
  } else {
    mesh_->carry_out(effect);
  }
}

void Engine::answer(const ipam::effect::Reply& reply) {
  auto found = callbacks_.find(reply.id);
  if (found == callbacks_.end()) return;
  IpamCallback done = std::move(found->second);
  drop_reply(reply.id);
  done(reply.outcome);
}

void Engine::pass_on_events() {
  for (const LogLine& line : output_.log)
    log(line);
  for (const dataplane::Output::Control& control : output_.control)
    on_mesh(&gossip::Node::send_overlay_control, control.link, control.payload);
  for (dataplane::Output::TcpFrames& frames : output_.tcp_frames) {
    mesh_->prefer_bbr(frames.link);
    if (!on_mesh(&gossip::Node::send_overlay_frames, frames.link, std::move(frames.payload)))
      parts_.dataplane.on_tcp_frames_dropped(frames.count);
  }
  for (const dataplane::Output::PingReply& reply : output_.ping_replies) {
    if (ping_reply_) ping_reply_(reply);
  }
  if (trace_message_) std::ranges::for_each(output_.trace_messages, std::cref(trace_message_));
  // Without a route the message is lost; it is repeated.
  for (const swift::Pairs::Message& message : output_.pair_messages)
    (void)on_mesh(&gossip::Node::unicast, gossip::Channel::pairs, message.to, message.payload);
  for (const auto& message : output_.path_messages) {
    with_peer([&](TimePoint now, auto& out) {
      parts_.peer.on_path_message(now, message.first, message.second, out);
    });
  }
  for (gossip::LinkId link : output_.established)
    on_mesh(&gossip::Node::on_overlay_established, link);
  for (const dataplane::Output::Answering& change : output_.answering) {
    mesh_->set_silent(change.link, !change.answering);
    on_mesh(&gossip::Node::on_overlay_answering, change.link, change.answering);
  }
  for (const auto& [link, lossy] : output_.lossy) {
    mesh_->set_patient(link, lossy);
    on_mesh(&gossip::Node::on_overlay_lossy, link, lossy);
  }
  for (const gossip::LinkId link : output_.stalled)
    on_mesh(&gossip::Node::on_overlay_stalled, link);
  for (const gossip::LinkId link : output_.cut)
    on_mesh(&gossip::Node::on_overlay_cut, link, mesh_->is_rerouted(link));
  for (const gossip::LinkId link : output_.overdue)
    on_mesh(&gossip::Node::on_overlay_overdue, link);
  for (const PeerName peer : output_.in_use)
    on_mesh(&gossip::Node::on_traffic, peer);
  for (const dataplane::Output::Failed& failed : output_.failed)
    on_mesh(&gossip::Node::on_overlay_failed, failed.link, failed.reason);
  const std::size_t contests = parts_.dataplane.mac_contests().changes();
  if (std::exchange(mac_contests_seen_, contests) != contests && mac_contested_) mac_contested_();
}

bool Engine::measure_relays() {
  return relays_.on_round_trips(parts_.dataplane.distances(
      [this](gossip::LinkId link) { return mesh_->min_round_trip(link); }));
}

void Engine::review_relays() {
  if (measure_relays()) copy_routes();
}

void Engine::copy_routes() {
  const gossip::Node& node = parts_.peer.node();
  // A distant host that has just connected must not become the relay for a moment.
  measure_relays();
  auto chosen = relays_.apply(node.routes());
  dataplane::Routes routes{.unicast = std::move(chosen.unicast),
                           .broadcast_hops = node.routes().broadcast_of_all(),
                           .broadcast_parents = std::move(chosen.broadcast_parents)};
  if (parts_.dataplane.wants_short_ids()) routes.short_ids = short_ids(node.topology());
  with_packets([&](TimePoint, auto&) {
    parts_.dataplane.on_routes(std::move(routes));
    parts_.dataplane.on_pairing_hosts(
        node.pairing_hosts(), [&node](PeerName name, const crypto::HostKey& key) {
          const auto* told = node.topology().find(name);
          const bool gone = told == nullptr || told->version == 0;
          // A host that is there without the ability has started anew.
          if (!gone && !node.pairing_hosts().contains(name)) return false;
          // Where the door is shut, only a key that is known lets in, also by a path that is open.
          const trust::Knowledge known = node.members().knowledge();
          const bool by_key = gone || known.document.join_policy == trust::JoinPolicy::invited;
          return node.members().may_have(name, key, false) &&
                 (!by_key || trust::recognises(known, key));
        });
  });
}

// A peer that was removed from the topology keeps its entry, since a direct path may outlive that.
void Engine::note_restarts() {
  if (uids_.size() > gossip::kPeersMax) uids_.clear();
  for (const auto& [name, record] : parts_.peer.node().topology().peers()) {
    if (record.uid == PeerUid{}) continue;
    PeerUid& known = uids_.try_emplace(name, record.uid).first->second;
    if (std::exchange(known, record.uid) == record.uid) continue;
    with_packets([this, peer = name](TimePoint now, auto&) {
      parts_.dataplane.on_peer_restarted(now, peer);
    });
  }
}

void Engine::copy_address_owners() {
  const ipam::Allocator* allocator = parts_.peer.allocator();
  if (allocator == nullptr || packets_ == nullptr) return;
  const ipam::RingData& ring = allocator->ring_data();
  overlay::AddressOwners owners{.mapping = parts_.mapping};
  for (const auto& [range, entry] : ipam::ranges(ring))
    owners.shares.push_back({.range = range, .owner = ring.entries[entry].peer});
  with_packets([&](TimePoint, auto&) { parts_.dataplane.on_address_owners(std::move(owners)); });
}

void Engine::on_timer() {
  armed_.reset();
  TimePoint now = parts_.loop.now();
  // Names that arrive while the clocks seem to differ are ignored, so a step is followed soon.
  if (const WallOffset wall = parts_.loop.wall_offset();
      std::chrono::abs(wall.since_epoch - wall_.since_epoch) > std::chrono::seconds(1)) {
    wall_ = wall;
    with_peer([this](TimePoint t, auto& out) { parts_.peer.set_clock(t, wall_, out); });
  }
  if (auto due = parts_.peer.next_deadline(); due && *due <= now) {
    with_peer([this](TimePoint t, auto& out) { parts_.peer.on_deadline(t, out); });
  }
  if (auto due = parts_.dataplane.next_deadline(); due && *due <= now) {
    with_packets([this](TimePoint t, auto& out) { parts_.dataplane.on_deadline(t, out); });
  }
  arm();
}

void Engine::arm() {
  auto due = earliest(parts_.peer.next_deadline(), parts_.dataplane.next_deadline());
  // A timer that is a little early stays, and is moved when it fires: moving it at every frame
  // costs more. A timer that is far too early would wake an idle host for nothing.
  if (armed_ && due && *armed_ <= *due && *due - *armed_ < kWorthMoving) return;
  if (!armed_ && !due) return;
  armed_ = due;
  timer_.arm(due);
}

}  // namespace weft::daemon
