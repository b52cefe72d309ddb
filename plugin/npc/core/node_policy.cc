// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/node_policy.h"

#include "plugin/npc/core/internal/node_state.h"

namespace weft::npc {

NodePolicy::NodePolicy(NodePolicyOptions options)
    : state_(std::make_unique<State>(std::move(options))) {}
NodePolicy::~NodePolicy() = default;
NodePolicy::NodePolicy(NodePolicy&&) noexcept = default;
NodePolicy& NodePolicy::operator=(NodePolicy&&) noexcept = default;

bool NodePolicy::forbids(const Connection& connection) const {
  const State& s = *state_;
  if (s.options.mode == Mode::audit || !s.synced()) return false;
  if (s.mesh && s.mesh_forbids_as_reply(connection)) return true;
  if (s.mesh)
    return s.mesh_forbids(connection) && !(connection.picked_up && allows_as_reply(connection));
  const EvaluatorOptions options{.own_node_open = s.options.own_node_open,
                                 .multicast = s.options.multicast};
  for (Direction direction : {Direction::egress, Direction::ingress}) {
    const KnownPod* pod =
        s.cluster.owner(direction == Direction::egress ? connection.from : connection.to);
    // Each end's own node judges for it.
    if (pod == nullptr || !s.cluster.local(*pod)) continue;
    if (!rule_on(s.cluster, options, connection, direction).allowed) return true;
  }
  return false;
}

bool NodePolicy::concerns(const Connection& connection) const {
  const Cluster& cluster = state_->cluster;
  const auto here = [&](const IpAddr& address) {
    const KnownPod* pod = cluster.owner(address);
    return pod != nullptr && cluster.local(*pod);
  };
  return here(connection.from) || here(connection.to);
}

std::optional<DenyReason> NodePolicy::why(std::string_view name) const {
  const std::string key(name);
  if (auto found = state_->wanted.definitions.find(key);
      found != state_->wanted.definitions.end()) {
    const auto* chain = std::get_if<Chain>(found->second.get());
    return chain != nullptr ? chain->reason : std::nullopt;
  }
  auto old = state_->retired.find(key);
  return old == state_->retired.end() ? std::nullopt : std::optional(old->second.first);
}

void NodePolicy::on_host_addresses(std::set<IpAddr> addresses) {
  state_->cluster.put_host_addresses(std::move(addresses));
}

bool NodePolicy::tables_intact() const {
  return state_->kernel.intact();
}

std::string NodePolicy::pod_at(const IpAddr& address) const {
  const KnownPod* pod = state_->cluster.owner(address);
  return pod == nullptr ? "" : pod->pod.key();
}

const Cluster& NodePolicy::cluster() const {
  return state_->cluster;
}

Summary NodePolicy::summary() const {
  Summary out = state_->counts;
  out.without_subject.assign(state_->without_subject.begin(), state_->without_subject.end());
  out.synced = state_->synced();
  out.pods = state_->cluster.pod_count();
  out.announced = state_->cluster.announced_count();
  out.network_policies = state_->cluster.network_policies().size();
  out.cluster_network_policies = state_->cluster.cluster_policies().size();
  return out;
}

}  // namespace weft::npc
