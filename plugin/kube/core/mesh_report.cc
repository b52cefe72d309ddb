// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/mesh_report.h"

#include <algorithm>

#include "base/endpoint.h"
#include "base/json/conditions.h"

namespace weft::kube {

namespace {

// Reads the peers from a list of objects that each name one under `name_field`.
Result<> read_peers(const Json& object, const char* list, const char* name_field,
                    const char* nickname_field, std::map<PeerName, std::string>& into) {
  const Json* entries = member(object, list);
  if (entries == nullptr) return {};  // Go writes an empty list as null
  if (!entries->is_array()) return Error{Errc::bad_value, 0, "the report has no list of peers"};
  for (const Json& entry : *entries) {
    const auto name = PeerName::parse(text_of(entry, name_field));
    if (!name) return Error{Errc::bad_value, 0, "the report contains an invalid peer name"};
    if (into.size() >= kReportPeersMax) return Error{Errc::too_large, 0, "the report is too long"};
    std::string& nickname = into[*name];
    if (nickname.empty()) nickname = text_of(entry, nickname_field);
  }
  return {};
}

void read_connections(const Json& router, MeshReport& report) {
  for (const Json& link : array_of(router, "Connections")) {
    const auto remote = Endpoint::parse(text_of(link, "Address"));
    if (!remote) continue;
    const std::string state = text_of(link, "State");
    if (state == "established") report.connected.insert(remote->ip);
    if (flag_of(link, "Outbound") && (state == "failed" || state == "retrying"))
      report.failing.insert(remote->ip);
  }
  for (const Json& peer : array_of(router, "Peers")) {
    for (const Json& link : array_of(peer, "Connections")) {
      if (const auto remote = Endpoint::parse(text_of(link, "Address")))
        report.seen_at[text_of(link, "NickName")].insert(remote->ip);
    }
  }
}

std::string host_of(PeerName peer, const std::string& nickname, const PeerList& list) {
  const ListedPeer* listed = list.find(peer.text());
  return listed != nullptr && !listed->node_name.empty() ? listed->node_name : nickname;
}

}  // namespace

Result<MeshReport> parse_report(std::string_view text) {
  auto json = parse_json_object(text, json_limits(kReportTextMax));
  if (!json) return json.error();
  MeshReport report;
  const Json* router = member(*json, "Router");
  const auto own = router == nullptr ? std::nullopt : PeerName::parse(text_of(*router, "Name"));
  if (!own) return Error{Errc::bad_value, 0, "the report has no Router.Name"};
  report.own = *own;
  if (auto ok = read_peers(*router, "Peers", "Name", "NickName", report.alive); !ok) {
    return ok.error();
  }
  report.alive.emplace(*own, text_of(*router, "NickName"));
  if (const Json* ipam = member(*json, "IPAM")) {
    if (auto ok = read_peers(*ipam, "Entries", "Peer", "Nickname", report.owners); !ok) {
      return ok.error();
    }
  }
  read_connections(*router, report);
  report.conditions = conditions_in(*json);
  return report;
}

std::set<PeerName> cluster_peers(const MeshReport& report, const PeerList& list,
                                 const std::set<std::string>& nodes) {
  std::set<PeerName> out;
  std::set<std::string_view> taken;
  for (const ListedPeer& listed : list.peers) {
    if (const auto peer = PeerName::parse(listed.peer_name)) out.insert(*peer);
    taken.insert(listed.node_name);
  }
  // Two peers of one name may be of two clusters, and it is not known which is ours.
  std::map<std::string_view, std::size_t> named;
  for (const auto& [peer, nickname] : report.alive)
    ++named[nickname];
  for (const auto& [peer, nickname] : report.alive) {
    if (nodes.contains(nickname) && !taken.contains(nickname) && named[nickname] == 1) {
      out.insert(peer);
    }
  }
  return out;
}

std::map<PeerName, Departed> departed_peers(const MeshReport& report, const PeerList& list,
                                            const std::set<std::string>& nodes) {
  std::set<std::string> served;  // nodes on which a peer of the mesh runs
  for (const auto& [peer, nickname] : report.alive)
    served.insert(host_of(peer, nickname, list));
  const bool all_served = std::includes(served.begin(), served.end(), nodes.begin(), nodes.end());
  std::map<PeerName, Departed> out;
  auto consider = [&](PeerName peer, const std::string& nickname, bool owns_space) {
    const bool alive = report.alive.contains(peer);
    const std::string host = host_of(peer, nickname, list);
    // The nickname may name another node than the list. If that one exists, keep the peer: too late
    // is better than too early.
    const bool exists = nodes.contains(host) || nodes.contains(nickname);
    const bool replaced = !alive && nodes.contains(host) && served.contains(host);
    const bool gone = host.empty() ? !alive && all_served : !exists || replaced;
    if (!gone || peer == report.own) return;
    out[peer] = {.host = host,
                 .alive = alive,
                 .replaced = replaced,
                 .owns_space = owns_space,
                 .listed = list.contains(peer.text())};
  };
  for (const auto& [peer, nickname] : report.owners)
    consider(peer, nickname, true);
  for (const ListedPeer& listed : list.peers) {
    auto peer = PeerName::parse(listed.peer_name);
    if (peer && !report.owners.contains(*peer)) consider(*peer, "", false);
  }
  return out;
}

}  // namespace weft::kube
