// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/hosts_format.h"

#include <algorithm>

#include "base/json/conditions.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/mesh_conditions.h"

namespace weft::daemon {
namespace {

using HostJson = nlohmann::ordered_json;

HostJson host_report(const Snapshot& snapshot, const health::Host& host, const HostPath& path) {
  const health::HostHealth none;
  const health::HostHealth& report = host.health ? *host.health : none;
  return {{"Name", host.name.text()},
          {"NickName", printable(host.nickname)},
          {"Address", printable(host.address)},
          {"Version", printable(host.version)},
          {"State", std::string(host_state(host))},
          {"Path", path.kind},
          {"Via", path.via.known() ? path.via.text() : ""},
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
          {"OmittedAdvice", report.omitted_advice}};
}

}  // namespace

std::map<PeerName, HostPath> host_paths(const Snapshot& snapshot) {
  // A host keeps the route over its only connection after that has stopped answering.
  std::map<PeerName, std::string> overlays;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (link.state != gossip::LinkState::established || !link.link) continue;
    const auto found = snapshot.overlays.find(*link.link);
    overlays[link.peer] = found == snapshot.overlays.end() ? "" : found->second.overlay;
  }
  std::map<PeerName, HostPath> out{{snapshot.mesh.name, {.kind = "self"}}};
  for (const auto& [host, via] : snapshot.unicast_routes) {
    const auto overlay = overlays.find(via);
    if (overlay == overlays.end()) continue;
    out[host] = host == via ? HostPath{.kind = overlay->second} : HostPath{"relay", via};
  }
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    if (relayed.direct) out[relayed.peer] = {.kind = "direct"};
  }
  return out;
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
  std::map<PeerName, HostPath> paths = host_paths(snapshot);
  HostJson out = HostJson::array();
  for (const health::Host& host : snapshot.hosts)
    out.push_back(host_report(snapshot, host, paths[host.name]));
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
