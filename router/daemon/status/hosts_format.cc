// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/hosts_format.h"

#include <algorithm>
#include <utility>

#include "base/json/conditions.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/mesh_conditions.h"

namespace weft::daemon {
namespace {

using HostJson = nlohmann::ordered_json;

std::string path_word(const Snapshot& snapshot, PeerName host, health::Reachability::Path path) {
  using enum health::Reachability::Path;
  if (path != connection)
    return path == self ? "self" : path == direct ? "direct" : path == relay ? "relay" : "";
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (link.peer == host && link.link && snapshot.overlays.contains(*link.link))
      return snapshot.overlays.at(*link.link).overlay;
  }
  return "";
}

HostJson host_report(const Snapshot& snapshot, const health::Host& host,
                     const health::Reachability& reach) {
  const health::HostHealth none;
  const health::HostHealth& report = host.health ? *host.health : none;
  std::vector<std::string> addresses(report.addresses.size());
  std::ranges::transform(report.addresses, addresses.begin(), &IpAddr::text);
  return {{"Name", host.name.text()},
          {"NickName", printable(host.nickname)},
          {"Address", printable(host.address)},
          {"Version", printable(host.version)},
          {"State", std::string(host_state(host))},
          {"Path", path_word(snapshot, host.name, reach.path)},
          {"Via", reach.path == health::Reachability::Path::relay ? reach.relay.text() : ""},
          {"LastSeen",
           host.last_seen ? HostJson(rfc3339(snapshot.wall.wall(*host.last_seen))) : HostJson()},
          {"LastSeenSeconds", seconds_since(snapshot, host.last_seen)},
          {"Permanent", host.permanent()},
          {"Removable", may_be_gone(snapshot, host)},
          {"Replaceable", host.replaceable},
          {"Vanishing", may_be_vanishing(snapshot, host)},
          {"Roles", host_roles(snapshot, host)},
          {"Containers", report.containers ? HostJson(*report.containers) : HostJson()},
          {"ReportAgeSeconds", seconds_since(snapshot, host.stale_since)},
          {"Conditions", conditions_json(report.conditions)},
          {"OmittedProblems", report.omitted_problems},
          {"OmittedAdvice", report.omitted_advice},
          {"MeshAddresses", addresses}};
}

}  // namespace

health::PathFacts path_facts(const gossip::MeshStatus& mesh, std::map<PeerName, PeerName> routes,
                             const std::vector<dataplane::RelayedPeer>& relayed) {
  health::PathFacts out{.self = mesh.name, .next_hops = std::move(routes)};
  for (const gossip::LinkStatus& link : mesh.links) {
    if (!link.link || link.state == gossip::LinkState::established) continue;
    (link.opened_at ? out.new_neighbors : out.silent_neighbors).insert(link.peer);
  }
  for (const dataplane::RelayedPeer& host : relayed) {
    // Frames take the nearest relay, which need not be the one of gossip's routes.
    if (host.by.known() && out.next_hops.contains(host.peer)) out.next_hops[host.peer] = host.by;
    if (host.direct) out.direct_paths.insert(host.peer);
    if (!host.trouble.empty()) out.keys_missing.insert(host.peer);
  }
  return out;
}

health::PathFacts path_facts(const Snapshot& snapshot) {
  return path_facts(snapshot.mesh, snapshot.unicast_routes, snapshot.relayed);
}

std::string_view host_state(const health::Host& host) {
  if (host.presence == health::Presence::offline) return "offline";
  if (host.presence == health::Presence::unreachable) return "unreachable";
  if (!host.health || host.stale_since) return "unknown";
  return host.health->has_problem() ? "degraded" : "ok";
}

std::vector<std::string> host_roles(const Snapshot& snapshot, const health::Host& host) {
  const auto serves = [&](bool default_route) {
    return std::ranges::any_of(snapshot.routes.decisions, [&](const routes::Decision& route) {
      const auto& via = route.wanted.via;
      return route.is_default() == default_route &&
             std::ranges::find(via, host.name, &routes::Gateway::name) != via.end();
    });
  };
  std::vector<std::string> out;
  if (serves(false)) out.emplace_back("gateway");
  if (serves(true)) out.emplace_back("exit");
  if (host.health && host.health->admin) out.emplace_back("admin");
  if (host.lease) out.emplace_back("ephemeral");
  for (const std::string& tag : host.tags)
    out.push_back(tag_word(tag));
  return out;
}

HostJson seconds_since(const Snapshot& snapshot, std::optional<TimePoint> time) {
  if (!time) return nullptr;
  return std::chrono::duration_cast<std::chrono::seconds>(snapshot.now - *time).count();
}

HostJson hosts_report(const Snapshot& snapshot) {
  const health::PathFacts paths = path_facts(snapshot);
  HostJson out = HostJson::array();
  for (const health::Host& host : snapshot.hosts)
    out.push_back(host_report(snapshot, host, paths.of(host.name)));
  return out;
}

void add_host_metrics(const Snapshot& snapshot, MetricsText& out) {
  out.family("weft_hosts", "gauge", "Hosts of the mesh, by their state in weave hosts.");
  for (const std::string_view state : {"ok", "degraded", "unknown", "unreachable", "offline"}) {
    out.value(std::ranges::count(snapshot.hosts, state, host_state),
              {{"state", std::string(state)}});
  }
}

}  // namespace weft::daemon
