// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/mesh_upkeep.h"

#include <utility>

#include "base/text.h"
#include "plugin/kube/agent/host_addresses.h"
#include "plugin/kube/core/node_condition.h"

namespace weft::kube {

MeshUpkeep::MeshUpkeep(Machines& machines, Rng& rng, Weaver weaver, Config config,
                       Handlers handlers)
    : machines_(machines),
      rng_(rng),
      weaver_(weaver),
      config_(std::move(config)),
      handlers_(std::move(handlers)),
      nodes_(ListWatch::Config{.resource = Resource::nodes, .path = "/api/v1/nodes"}, rng,
             machines.ids()),
      peers_(Peers::Config{.own_node = config_.node,
                           .own_addresses = host_addresses(),
                           .named = config_.named_peers,
                           .remote_nodes = config_.remote_nodes},
             rng),
      members_(MeshMembers::Config{.join_policy = config_.join_policy}, rng) {
  machines_.add(nodes_);
  machines_.add(peers_);
  machines_.add(members_);
}

void MeshUpkeep::on_upsert(const Upsert& upsert) {
  auto node = parse_node(upsert.object);
  if (!node) {
    return handlers_.log(line(LogLevel::warning, "nodes",
                              "cannot read node " + upsert.key + ": " + to_string(node.error())));
  }
  names_.insert(node->meta.name);
  starting_.erase(node->meta.name);
  for (const Family family : kFamilies) {
    const auto address = peer_address(*node, family);
    if (address && !was_ever_up(*node)) starting_.emplace(node->meta.name, *address);
  }
  handlers_.on_node(*node);
  machines_.run([&](TimePoint now, Effects& out) {
    peers_->on_node(*node);
    peers_->on_changed(out);
    members_->on_node(*node);
    members_->on_changed(out);
    if (reclaim_) (*reclaim_)->on_node(now, node->meta.name, out);
  });
}

void MeshUpkeep::on_deleted(const std::string& name) {
  names_.erase(name);
  starting_.erase(name);
  machines_.run([&](TimePoint now, Effects& out) {
    peers_->on_node_gone(name);
    peers_->on_changed(out);
    members_->on_node_gone(name);
    members_->on_changed(out);
    if (reclaim_) (*reclaim_)->on_node_gone(now, name, out);
  });
}

void MeshUpkeep::on_synced() {
  machines_.run([this](TimePoint now, Effects& out) {
    peers_->on_synced(out);
    members_->on_synced(out);
    if (reclaim_) (*reclaim_)->on_nodes_synced(now, out);
  });
}

void MeshUpkeep::on_passwords(std::vector<std::string> passwords) {
  machines_.run(
      [&](TimePoint, Effects& out) { members_->on_passwords(std::move(passwords), out); });
}

// Reclaim gets the nodes that were seen before.
void MeshUpkeep::start_reclaim(PeerName own, WallOffset wall) {
  reclaim_.emplace(Reclaim::Config{.own = own,
                                   .own_node = config_.node,
                                   .wall = wall,
                                   .name_space = config_.name_space,
                                   .lease = "weave-net"},
                   rng_, machines_.ids());
  machines_.add(*reclaim_);
  machines_.run([this](TimePoint now, Effects& out) {
    (*reclaim_)->start(now, out);
    for (const std::string& name : names_)
      (*reclaim_)->on_node(now, name, out);
    if (nodes_->status().synced) (*reclaim_)->on_nodes_synced(now, out);
  });
}

void MeshUpkeep::on_daemon_up() {
  machines_.run([this](TimePoint, Effects& out) {
    peers_->on_daemon_started(out);
    members_->on_daemon_started(out);
  });
}

void MeshUpkeep::on_conditions(const Conditions& conditions) {
  if (!peers_->report_is_due(machines_.now(), conditions)) return;
  weaver_.api.report([this](const std::optional<std::string>& text) {
    if (!text) return;
    if (const auto report = parse_report(*text)) choose_addresses(*report);
  });
}

void MeshUpkeep::choose_addresses(const MeshReport& report) {
  machines_.run([&](TimePoint now, Effects& out) { peers_->on_report(now, report, out); });
  handlers_.store_remote_nodes(peers_->remote_nodes());
}

void MeshUpkeep::on_report(MeshReport report) {
  choose_addresses(report);
  machines_.run([&](TimePoint now, Effects& out) {
    if (reclaim_) (*reclaim_)->on_report(now, std::move(report), out);
  });
}

void MeshUpkeep::carry_out(const Effect& effect) {
  const auto told = [this](bool well) {
    machines_.run([&](TimePoint now, Effects& out) { peers_->on_told(now, well, out); });
  };
  if (const auto* connect = std::get_if<Connect>(&effect)) {
    handlers_.log(
        line(LogLevel::info, "peers",
             (connect->replace ? "the peers are " : "new peers: ") + join(connect->peers, " ")));
    weaver_.api.connect(connect->peers, connect->replace, told);
  } else if (const auto* forget = std::get_if<Forget>(&effect)) {
    handlers_.log(line(LogLevel::info, "peers", "removed peers: " + join(forget->peers, " ")));
    weaver_.api.forget(forget->peers, told);
  } else if (const auto* removal = std::get_if<RemovePeer>(&effect)) {
    remove_peer(removal->peer);
  } else if (const auto* admit = std::get_if<Admit>(&effect)) {
    weaver_.trust.admit(*admit, [this](bool well) {
      machines_.run([&](TimePoint now, Effects& out) { members_->on_told(now, well, out); });
    });
  }
}

void MeshUpkeep::remove_peer(PeerName peer) {
  weaver_.api.remove_peer(peer, [this, peer](std::optional<std::uint64_t> gained) {
    if (gained) {
      handlers_.note(LogLevel::info, {false, "AddressesReclaimed",
                                      std::to_string(*gained) + " addresses taken over from " +
                                          peer.text() + ", whose node is gone"});
    }
    machines_.run(
        [&](TimePoint now, Effects& out) { (*reclaim_)->on_peer_removed(now, peer, gained, out); });
  });
}

std::optional<Reclaim::Status> MeshUpkeep::reclaim() const {
  return reclaim_ ? std::optional((*reclaim_)->status()) : std::nullopt;
}

std::optional<std::vector<std::string>> MeshUpkeep::peers() const {
  return peers_->synced() ? std::optional(peers_->addresses()) : std::nullopt;
}

std::set<IpAddr> MeshUpkeep::starting() const {
  std::set<IpAddr> out;
  for (const auto& [name, address] : starting_)
    out.insert(address);
  return out;
}

}  // namespace weft::kube
