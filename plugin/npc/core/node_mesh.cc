// SPDX-License-Identifier: Apache-2.0
// NodePolicy in a mesh without Kubernetes: weaver's view takes the place of the API server.
#include <algorithm>

#include "plugin/npc/core/internal/node_state.h"
#include "plugin/npc/core/mesh_base.h"
#include "plugin/npc/core/mesh_labels.h"

namespace weft::npc {

namespace {

// A host whose weaver restarts reports its containers again within this time.
constexpr std::chrono::minutes kDepartedKept{1};

bool is_client_port(std::uint16_t port, std::uint16_t other) {
  return port >= kClientPortMin && other < kClientPortMin;
}

// A masqueraded connection leaves by this host, even if a member reports its target as its own.
bool stays_in_mesh(const rules::Directory& directory, const Connection& connection) {
  return directory.at(connection.to).host.known() &&
         (connection.masqueraded_as.any() || directory.in_range(connection.to));
}

}  // namespace

void NodePolicy::on_mesh(TimePoint now, std::shared_ptr<const MeshRules> next) {
  State& s = *state_;
  const std::shared_ptr<const MeshRules> before = std::exchange(s.mesh, std::move(next));
  const rules::Directory nobody;
  const rules::Directory& old = before ? before->directory : nobody;
  const rules::Directory& directory = s.mesh->directory;
  std::erase_if(s.departed, [&](const auto& entry) {
    return entry.second + kDepartedKept < now || directory.ends().contains(entry.first);
  });
  for (const auto& [address, end] : old.ends()) {
    if (directory.ends().contains(address)) continue;
    s.departed[address] = now;
    s.change_pod(now, mesh_pod_key(address), nullptr);
  }
  for (const auto& [address, end] : directory.ends()) {
    const auto known = old.ends().find(address);
    if (known != old.ends().end() && known->second == end) continue;
    const KnownPod pod{.pod = mesh_pod(end)};
    s.change_pod(now, mesh_pod_key(address), &pod);
  }
  s.kind_synced.fill(true);
  const bool new_rules = !before || before->stamp != s.mesh->stamp;
  if (new_rules) s.rule_index = rules::RuleIndex(s.mesh->set);
  s.stale = s.stale || new_rules || old.not_internet() != directory.not_internet() ||
            (s.wanted.has_resolved_names && old.ends() != directory.ends());
  s.hurry(now);
}

void NodePolicy::on_bridge_ports(TimePoint now, std::vector<PodPort> ports) {
  State& s = *state_;
  if (ports == s.bridge_ports) return;
  s.bridge_ports = std::move(ports);
  s.stale = true;
  s.hurry(now);
}

void NodePolicy::State::recompile_mesh() {
  Wanted next = compile_mesh(cluster, *mesh, rule_index, options.mode, bridge_ports);
  members.keep(next.definitions, cluster);
  next.edition = wanted.edition + 1;
  wanted = std::move(next);
  stale = false;
}

bool NodePolicy::State::awaits_report(const IpAddr& address) const {
  const rules::Directory& directory = mesh->directory;
  if (mesh->set.file.floating.contains(address)) return false;
  if (departed.contains(address)) return true;
  return mesh->settling && !directory.at(address).host.known() &&
         (directory.in_range(address) || directory.route_to(address) == nullptr);
}

bool NodePolicy::is_undecided(const Connection& connection) const {
  const State& s = *state_;
  return s.mesh && (s.awaits_report(connection.from) || s.awaits_report(connection.to));
}

std::optional<Connection> NodePolicy::audit(Connection connection) const {
  if (!state_->mesh || !state_->mesh_forbids(connection) || allows_as_reply(connection))
    return std::nullopt;
  if (connection.picked_up && is_client_port(connection.port, connection.source_port)) {
    std::swap(connection.from, connection.to);
    std::swap(connection.port, connection.source_port);
  }
  return connection;
}

bool NodePolicy::allows_as_reply(const Connection& connection) const {
  const State& s = *state_;
  const auto protocol = rules::protocol_of(connection.protocol, connection.to.family());
  const bool from_server =
      protocol == rules::Protocol::udp
          ? is_client_port(connection.port, connection.source_port)
          : connection.picked_up && !is_client_port(connection.source_port, connection.port);
  if (!s.mesh || !from_server) return false;
  const rules::Directory& directory = s.mesh->directory;
  return s.rule_index.allows({directory.at(connection.to), directory.at(connection.from), protocol,
                              connection.source_port},
                             directory.range());
}

// Conntrack takes the server for the client if it has seen a reply first, as a standby gateway
// does.
bool NodePolicy::State::mesh_forbids_as_reply(Connection connection) const {
  if (connection.translated || !connection.masqueraded_as.any()) return false;
  const rules::Directory& directory = mesh->directory;
  const auto protocol = rules::protocol_of(connection.protocol, connection.to.family());
  if (protocol == rules::Protocol::udp) {
    // Nothing shows which end is the client, so either may be allowed.
    const rules::RoutedPrefix* route = directory.route_to(connection.from);
    if (route == nullptr || route->prefix.prefix_len() == 0 ||
        rule_index.allows(
            {directory.at(connection.from), directory.at(connection.to), protocol, connection.port},
            directory.range())) {
      return false;
    }
  } else if (!connection.picked_up || !is_client_port(connection.port, connection.source_port)) {
    return false;
  }
  std::swap(connection.from, connection.to);
  std::swap(connection.port, connection.source_port);
  return mesh_forbids(connection);
}

// Conntrack does not tell the interfaces of a connection, so addresses have to show whether the
// rules here judge it.
bool NodePolicy::State::mesh_forbids(const Connection& connection) const {
  const rules::Directory& directory = mesh->directory;
  if (awaits_report(connection.from) || awaits_report(connection.to)) return false;
  const rules::End from = directory.at(connection.from);
  const rules::End to = directory.at(connection.to);
  const auto gateway_is_here = [&](const IpAddr& address) -> std::optional<bool> {
    const rules::RoutedPrefix* route = directory.route_to(address);
    // An exit host passes nothing on that is for this host's other addresses and networks.
    if (route == nullptr || (route->prefix.prefix_len() == 0 && !to.host.known()))
      return std::nullopt;
    return std::ranges::count(route->gateways, directory.self()) != 0;
  };
  if (cluster.is_address_of(options.node_name, from.address)) return false;
  const auto& floating = mesh->set.file.floating;
  const bool from_mesh =
      from.host.known() || directory.in_range(from.address) || floating.contains(from.address);
  const bool from_afar =
      from.host.known() ? from.host != directory.self() : gateway_is_here(from.address) == false;
  bool judged = from_afar && !to.host.known() && !directory.in_range(to.address);
  if (to.host == directory.self()) {
    judged = to.is_host ? from_afar || from_mesh : from_mesh || !connection.translated;
  } else if (floating.contains(to.address)) {
    const bool to_own_host =
        from.host == directory.self() && cluster.is_address_of(options.node_name, to.address);
    judged = from_afar || (from_mesh && !to_own_host);
  } else if (from.host == directory.self()) {
    judged = stays_in_mesh(directory, connection);
  }
  // It is older than the rules, and other hosts take it for this host's own.
  if (!connection.masqueraded_as.any() && !connection.translated &&
      directory.at(connection.masqueraded_as).host == directory.self()) {
    judged = true;
  }
  const rules::Attempt attempt{
      from, to, rules::protocol_of(connection.protocol, to.address.family()), connection.port};
  const bool from_server =
      connection.picked_up && is_client_port(connection.port, connection.source_port);
  return judged && (from_server || !rule_index.allows(attempt, directory.range()));
}

}  // namespace weft::npc
