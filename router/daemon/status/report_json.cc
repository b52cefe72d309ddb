// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/report_json.h"

#include <array>
#include <set>
#include <utility>

#include "base/json/conditions.h"
#include "base/json/dump.h"
#include "base/json/json.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/paths_format.h"
#include "router/daemon/status/routes_format.h"
#include "router/daemon/status/rules_format.h"

namespace weft::daemon {
namespace {

using Json = nlohmann::ordered_json;

// Go prints a list that was never filled as null, and readers of Weave's report expect that.
Json null_if_empty(Json& list) {
  return list.empty() ? Json() : std::move(list);
}

Json strings(const std::vector<std::string>& texts) {
  Json out = Json::array();
  for (const std::string& text : texts)
    out.push_back(text);
  return out;
}

Json strings_or_null(const std::vector<std::string>& texts) {
  return texts.empty() ? Json() : strings(texts);
}

Json version_check() {
  return {{"Enabled", false},
          {"Success", false},
          {"NewVersion", ""},
          {"NextCheckAt", "0001-01-01T00:00:00Z"}};
}

template <class Filter>
Json peers_with(const gossip::MeshStatus& mesh, Filter lists_connection) {
  auto nicknames = nicknames_by_peer(mesh);
  Json out = Json::array();
  for (const gossip::PeerStatus& peer : mesh.peers) {
    Json connections = Json::array();
    for (const gossip::ConnectionRecord& c : peer.connections) {
      if (!lists_connection(c)) continue;
      connections.push_back({{"Name", c.peer.text()},
                             {"NickName", nicknames[c.peer]},
                             {"Address", c.remote_address.text()},
                             {"Outbound", c.outbound},
                             {"Established", c.established}});
    }
    out.push_back({{"Name", peer.name.text()},
                   {"NickName", peer.nickname},
                   {"UID", peer.uid.value},
                   {"ShortID", peer.short_id ? peer.short_id->value() : 0},
                   {"Version", peer.version},
                   {"Connections", null_if_empty(connections)}});
  }
  return null_if_empty(out);
}

Json peers(const Snapshot& snapshot) {
  return peers_with(snapshot.mesh, [](const gossip::ConnectionRecord&) { return true; });
}

Json unicast_routes(const Snapshot& snapshot) {
  Json out = Json::array();
  const health::PathFacts paths = path_facts(snapshot);
  for (const auto& [destination, via] : paths.next_hops) {
    out.push_back({{"Dest", destination.text()}, {"Via", via.text()}});
  }
  return null_if_empty(out);
}

Json broadcast_routes(const Snapshot& snapshot) {
  Json out = Json::array();
  for (const auto& [source, hops] : snapshot.broadcast_routes) {
    Json via = Json::array();
    for (PeerName hop : hops)
      via.push_back(hop.text());
    out.push_back({{"Source", source.text()}, {"Via", null_if_empty(via)}});
  }
  return null_if_empty(out);
}

Json attributes(const LinkText& words) {
  if (!words.live || words.overlay == "none") return nullptr;
  Json out = Json::object();
  if (words.encrypted) out["encrypted"] = true;
  if (words.mtu) out["mtu"] = *words.mtu;
  out["name"] = words.overlay;
  if (!words.cipher.empty()) out["cipher"] = words.cipher;
  if (words.epoch) out["epoch"] = *words.epoch;
  if (words.key_age) out["keyAgeSeconds"] = words.key_age->count();
  if (words.one_source_port) out["oneSourcePort"] = true;
  if (words.no_batches) out["noBatches"] = true;
  if (words.round_trip)
    out["roundTripMs"] = std::chrono::duration<double, std::milli>(*words.round_trip).count();
  if (words.lost_percent) out["lostPercent"] = *words.lost_percent;
  if (!words.fallback.empty()) out["fallback"] = words.fallback;
  if (!words.trust.empty()) out["trust"] = words.trust;
  if (words.older_password) out["password"] = "older";
  return out;
}

Json connections(const Snapshot& snapshot) {
  Json out = Json::array();
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    const LinkText words = describe(snapshot, link);
    out.push_back({{"Address", address_text(link)},
                   {"Outbound", link.outbound},
                   {"State", std::string(to_string(link.state))},
                   {"Info", words.info},
                   {"Attrs", attributes(words)},
                   {"Peer", link.peer.known() ? link.peer.text() : ""},
                   {"NickName", link.nickname},
                   {"Reason", words.reason}});
  }
  return null_if_empty(out);
}

Json overlay_diagnostics(const Snapshot& snapshot) {
  Json out = {{"sleeve", nullptr}};
  for (const auto& [link, overlay] : snapshot.overlays) {
    if (!overlay.overlay.empty() && overlay.overlay != "none") out[overlay.overlay] = nullptr;
  }
  return out;
}

Json relayed(const Snapshot& snapshot) {
  Json out = Json::array();
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    Json peer = {{"Name", relayed.peer.text()},
                 {"NickName", nickname_of(snapshot, relayed.peer)},
                 {"Readable", relayed.readable}};
    if (relayed.epoch) peer["Epoch"] = *relayed.epoch;
    out.push_back(std::move(peer));
  }
  return out;
}

Json capture_stats(const CaptureStatus& capture) {
  return {{"PacketsDropped", capture.packets_dropped},
          {"PacketsIfDropped", capture.packets_if_dropped},
          {"PacketsReceived", capture.packets_received}};
}

Json macs(const Snapshot& snapshot) {
  std::map<PeerName, std::string> nicknames;
  for (const gossip::PeerStatus& peer : snapshot.mesh.peers)
    nicknames[peer.name] = peer.nickname;
  Json out = Json::array();
  for (const dataplane::MacStatus& mac : snapshot.macs) {
    const auto nickname = nicknames.find(mac.peer);
    out.push_back({{"Mac", mac.mac.text()},
                   {"Name", mac.peer.text()},
                   {"NickName", nickname == nicknames.end() ? "" : nickname->second},
                   {"LastSeen", rfc3339(snapshot.wall.wall(mac.last_seen))}});
  }
  return null_if_empty(out);
}

Json trusted_subnets(const gossip::MeshStatus& mesh) {
  Json out = Json::array();
  for (const IpNet& cidr : mesh.trusted_subnets)
    out.push_back(cidr.text());
  return out;
}

Json router(const Snapshot& snapshot) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  Json out = {{"Protocol", "weave"},
              {"ProtocolMinVersion", 2},
              {"ProtocolMaxVersion", 2},
              {"Encryption", mesh.encrypted},
              {"PeerDiscovery", mesh.discovery},
              {"Name", mesh.name.text()},
              {"NickName", mesh.nickname},
              {"Port", mesh.port},
              {"Peers", nullptr},
              {"UnicastRoutes", nullptr},
              {"BroadcastRoutes", nullptr},
              {"Connections", connections(snapshot)},
              {"TerminationCount", mesh.termination_count},
              {"Targets", strings_or_null(mesh.targets)},
              {"OverlayDiagnostics", overlay_diagnostics(snapshot)},
              {"TrustedSubnets", trusted_subnets(mesh)},
              {"Interface", snapshot.capture.interface},
              {"CaptureStats", capture_stats(snapshot.capture)},
              {"ForwardingAcceptedIn", strings(snapshot.forwarding_accepted_in)},
              {"MACs", nullptr}};
  if (!snapshot.capture.big_tcp.empty()) out["BigTCP"] = snapshot.capture.big_tcp;
  if (mesh.encrypted && !snapshot.relayed.empty()) out["Relayed"] = nullptr;
  if (!snapshot.relayed.empty()) out["Paths"] = nullptr;
  return out;
}

Json paxos(const ipam::AllocatorStatus& status) {
  if (!status.paxos) return nullptr;
  return {{"Elector", status.paxos->elector},
          {"KnownNodes", status.paxos->known_nodes},
          {"Quorum", status.paxos->quorum}};
}

Json ipam(const ipam::AllocatorStatus& status) {
  Json entries = Json::array();
  for (const ipam::RingEntryStatus& e : status.entries) {
    entries.push_back({{"Token", e.token.text()},
                       {"Size", e.size},
                       {"Peer", e.peer.text()},
                       {"Nickname", e.nickname},
                       {"IsKnownPeer", e.known_peer},
                       {"Version", e.version}});
  }
  Json claims = Json::array();
  for (const ipam::PendingStatus& pending : status.pending_claims) {
    claims.push_back({{"Ident", pending.ident}, {"CIDR", pending.what}});
  }
  Json allocates = Json::array();
  for (const ipam::PendingStatus& pending : status.pending_allocates) {
    allocates.push_back(pending.ident + " " + pending.what);
  }
  return {{"Paxos", paxos(status)},
          {"Range", range_text(status)},
          {"RangeNumIPs", status.universe_size},
          {"ActiveIPs", status.active},
          {"DefaultSubnet", status.default_subnet},
          {"Entries", null_if_empty(entries)},
          {"PendingClaims", null_if_empty(claims)},
          {"PendingAllocates", null_if_empty(allocates)}};
}

Json route_table(const RouteTableStatus& status) {
  Json prefixes = Json::array();
  for (const IpNet& prefix : status.prefixes)
    prefixes.push_back(prefix.text());
  return {{"Table", status.table}, {"Prefixes", std::move(prefixes)}};
}

// What is there only where it is in use.
void add_to_ipam(const Snapshot& snapshot, Json& out) {
  if (snapshot.route_table) out["IPAM"]["RouteTable"] = route_table(*snapshot.route_table);
  if (!snapshot.ipam || !snapshot.mapping.has(Family::ipv6)) return;
  out["IPAM"]["Range6"] = range6_text(*snapshot.ipam, snapshot.mapping);
  out["IPAM"]["Families"] = snapshot.mapping.has(Family::ipv4) ? "both" : "ipv6";
}

Json dns_entries(const Snapshot& snapshot) {
  if (!snapshot.dns) return nullptr;
  Json entries = Json::array();
  for (const dns::Entry& e : snapshot.dns->entries) {
    entries.push_back({{"Hostname", e.name},
                       {"Origin", e.origin.text()},
                       {"ContainerID", dns::without_marks(e.container)},
                       {"Address", e.address.text()},
                       {"Version", e.version},
                       {"Tombstone", e.tombstone}});
  }
  return null_if_empty(entries);
}

Json dns(const DnsStatus& status) {
  return {{"Domain", status.domain},
          {"Upstream", strings_or_null(status.upstream)},
          {"Address", status.server},
          {"TTL", status.ttl},
          {"Entries", nullptr}};
}

Json connection_counts(const gossip::MeshStatus& mesh) {
  Json out = Json::object();
  for (const gossip::LinkStatus& link : mesh.links) {
    Json& count = out[std::string(to_string(link.state))];
    count = count.is_null() ? 1 : count.get<std::uint64_t>() + 1;
  }
  return out;
}

struct LargeList {
  const char* pointer;
  Json (*render)(const Snapshot&);
  gossip::Detail detail = gossip::Detail::brief;
};

constexpr std::array kLargeLists{
    LargeList{"/Router/Peers", peers, gossip::Detail::full},
    LargeList{"/Router/UnicastRoutes", unicast_routes},
    LargeList{"/Router/BroadcastRoutes", broadcast_routes, gossip::Detail::full},
    LargeList{"/Router/MACs", macs},
    LargeList{"/Router/Relayed", relayed},
    LargeList{"/Router/Paths", paths_report},
    LargeList{"/DNS/Entries", dns_entries, gossip::Detail::full}};

}  // namespace

Json report(const Snapshot& snapshot, const ReportParts& parts) {
  Json out = {{"Ready", snapshot.ready},
              {"Version", snapshot.version},
              {"VersionCheck", version_check()},
              {"Router", router(snapshot)}};
  if (snapshot.ipam) out["IPAM"] = ipam(*snapshot.ipam);
  add_to_ipam(snapshot, out);
  if (snapshot.dns) out["DNS"] = dns(*snapshot.dns);
  if (snapshot.docker) {
    out["Docker"] = {{"API", snapshot.docker->api},
                     {"Block", snapshot.docker->block ? snapshot.docker->block->text() : ""},
                     {"Follows", snapshot.docker->follows}};
  }
  if (!snapshot.routes.decisions.empty()) out["Routes"] = subnet_routes_report(snapshot);
  if (snapshot.access_rules.count) out["AccessRules"] = access_rules_report(snapshot.access_rules);
  out["Degraded"] = strings(texts_of(snapshot.conditions, Severity::problem));
  out["Conditions"] = conditions_json(snapshot.conditions);
  // These come last, because an ordered_json object copies its values whenever it grows.
  for (const LargeList& list : kLargeLists) {
    const Json::json_pointer at(list.pointer);
    if (parts.touch(list.pointer) && out.contains(at)) out[at] = list.render(snapshot);
  }
  return out;
}

gossip::Detail detail_for(const ReportParts& parts) {
  if (parts.touch("/AccessRules")) return gossip::Detail::full;  // for the unmatched names
  gossip::Detail detail = gossip::Detail::brief;
  for (const LargeList& list : kLargeLists)
    if (parts.touch(list.pointer)) detail = std::max(detail, list.detail);
  return detail;
}

Json mesh_report(const Snapshot& snapshot) {
  Json out = report(snapshot, {.pointers = {}});
  std::set<std::pair<PeerName, IpAddr>> seen;
  out["Router"]["Peers"] = peers_with(snapshot.mesh, [&](const gossip::ConnectionRecord& c) {
    const auto at = c.remote_address.endpoint();
    return at && seen.insert({c.peer, at->ip}).second;
  });
  return out;
}

Json overview(const Snapshot& snapshot) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  Json out = {{"Ready", snapshot.ready},
              {"Version", snapshot.version},
              {"Router",
               {{"Protocol", "weave 2"},
                {"Name", mesh.name.text()},
                {"NickName", mesh.nickname},
                {"Encryption", mesh.encrypted},
                {"PeerDiscovery", mesh.discovery},
                {"Targets", mesh.targets.size()},
                {"Connections", mesh.links.size()},
                {"ConnectionStates", connection_counts(mesh)},
                {"Peers", mesh.peers.size()},
                {"TrustedSubnets", trusted_subnets(mesh)}}}};
  if (snapshot.ipam) {
    out["IPAM"] = {{"Status", ipam_state(*snapshot.ipam)},
                   {"Range", range_text(*snapshot.ipam)},
                   {"DefaultSubnet", snapshot.ipam->default_subnet},
                   {"ActiveIPs", snapshot.ipam->active}};
  }
  add_to_ipam(snapshot, out);
  if (snapshot.dns) {
    out["DNS"] = {{"Domain", snapshot.dns->domain},
                  {"Address", snapshot.dns->server},
                  {"Entries", snapshot.dns->living}};
  }
  if (!snapshot.routes.decisions.empty()) out["Routes"] = subnet_routes_report(snapshot);
  if (snapshot.access_rules.count) out["AccessRules"] = access_rules_report(snapshot.access_rules);
  out["Degraded"] = strings(texts_of(snapshot.conditions, Severity::problem));
  out["Conditions"] = conditions_json(snapshot.conditions);
  return out;
}

std::string json_text(const Json& json) {
  return dump_json(json, 4);
}

std::string compact_json_text(const Json& json) {
  return dump_json(json);
}

}  // namespace weft::daemon
