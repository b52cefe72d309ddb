// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api_ping.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <set>

#include "base/http/http_text.h"
#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/text.h"
#include "gossip/trust/directory.h"
#include "router/daemon/api/name_matches.h"
#include "router/daemon/map/reach.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {
namespace {

using PingJson = nlohmann::ordered_json;

struct FailedStep {
  std::string step;
  std::string problem;
};

std::string label_for_ping(const Snapshot& snapshot, PeerName peer) {
  const std::string nickname = nickname_of(snapshot, peer);
  return nickname.empty() ? peer.text() : printable(nickname);
}

std::optional<bool> can_reply(const Snapshot& snapshot, PeerName peer) {
  const auto& peers = snapshot.mesh.peers;
  const auto found = std::ranges::find(peers, peer, &gossip::PeerStatus::name);
  return found == peers.end() ? std::nullopt : found->answers_ping;
}

// A configured peer may be dialed on its extra port.
std::string dialed_ports(const Snapshot& snapshot, const HostReach& host) {
  std::set<std::string> ports;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    const bool may_lead_there = host.link == nullptr ? !link.target.empty() : &link == host.link;
    if (may_lead_there && link.outbound && link.address.port != 0) {
      ports.insert(std::to_string(link.address.port));
    }
  }
  if (ports.empty()) return std::to_string(snapshot.mesh.port);
  return join(std::vector(ports.begin(), ports.end()), " or ");
}

FailedStep why_no_path(const Snapshot& snapshot, const HostReach& host) {
  const std::string port = std::to_string(snapshot.mesh.port);
  const std::string reason = host.link == nullptr ? "" : describe(snapshot, *host.link).reason;
  const std::string cause = reason.empty() ? "" : ": " + reason;
  // The topology keeps a host for some seconds after its last connection.
  if (!host.reachable || (host.link != nullptr && !host.link->link)) {
    return {"connect", "no connection leads to it" + cause +
                           "; check that weaver runs there, and that TCP " +
                           dialed_ports(snapshot, host) + " is open"};
  }
  return {"route", "it is connected to the mesh, but no path carries frames" + cause +
                       "; open UDP " + port + " in both directions"};
}

FailedStep why_no_reply(const Snapshot& snapshot, const HostReach& host,
                        const dataplane::PingPath& path) {
  const auto able = can_reply(snapshot, host.peer);
  if (able && !*able) {
    return {"version",
            "it runs Weave or an older Weft, which is too old to answer; upgrade it, or ping one "
            "of its containers"};
  }
  const auto relayed =
      std::ranges::find(snapshot.relayed, host.peer, &dataplane::RelayedPeer::peer);
  if (relayed != snapshot.relayed.end() && !relayed->trouble.empty()) {
    return {"keys", "there are no end-to-end keys with it: " + printable(relayed->trouble)};
  }
  std::string problem = "no reply within " + std::to_string(kPingTimeout.count()) + " s; ";
  if (!able) problem += "it may run Weave or an older Weft, which is too old to answer; otherwise ";
  const int port = snapshot.mesh.port + (path.overlay == "fastdp" ? 1 : 0);
  problem += "check that weaver runs there, and that " +
             std::string(path.overlay == "tcp" ? "TCP " : "UDP ") + std::to_string(port) +
             " is open in both directions";
  if (path.relay.known())
    problem += "; run weave ping on the relay, " + label_for_ping(snapshot, path.relay);
  return {"reply", problem};
}

PingJson ping_json(const Snapshot& snapshot, const HostReach& host, const PingResult& result) {
  PingJson out{{"name", host.name}, {"nickname", printable(host.nickname)}};
  if (const auto& path = result.path) {
    out["path"] = path->relay.known() ? "relayed" : path->overlay == "tcp" ? "tcp" : "direct";
    if (path->relay.known()) out["relay"] = label_for_ping(snapshot, path->relay);
    out["overlay"] = path->overlay;
    out["encrypted"] = path->encrypted || path->end_to_end;
    out["endToEnd"] = path->end_to_end;
    out["mtu"] = path->mtu;
  }
  if (result.round_trip) {
    out["roundTripMs"] = std::chrono::duration<double, std::milli>(*result.round_trip).count();
    return out;
  }
  const FailedStep failed =
      result.path ? why_no_reply(snapshot, host, *result.path) : why_no_path(snapshot, host);
  out["step"] = failed.step;
  out["problem"] = failed.problem;
  return out;
}

// By a host's name or address, or else by any name or address within the mesh.
Result<std::vector<HostReach>, Failure> find_host(const Snapshot& snapshot,
                                                  const NameControl* names,
                                                  const std::vector<HostReach>& hosts,
                                                  const std::string& wanted) {
  const std::string text = lower_case(wanted);
  auto found = trust::hosts_called(hosts, text, [](const HostReach& host) {
    return trust::HostEntry{.name = host.peer,
                            .seen = {lower_case(host.peer.known() ? host.nickname : host.name)}};
  });
  if (found.empty()) {
    std::ranges::copy_if(hosts, std::back_inserter(found),
                         [&](const HostReach& host) { return lower_case(host.address) == text; });
  }
  if (found.empty()) {
    std::set<PeerName> behind;
    const auto matches = match_name(snapshot, names, text);
    for (const NameMatch& match : matches) {
      if (match.host.known()) behind.insert(match.host);
    }
    if (!matches.empty() && matches.front().kind == NameMatch::Kind::ended)
      return Failure{matches.front().text, 404};
    if (behind.empty() && !matches.empty())
      return Failure{matches.front().text + "; to test it, use weave ping --from", 404};
    if (behind.empty()) {
      return Failure{"no host in the mesh is called " + printable(wanted) +
                         ", and no container; weave hosts and weave status dns list them",
                     404};
    }
    std::copy_if(hosts.begin() + 1, hosts.end(), std::back_inserter(found),
                 [&behind](const HostReach& host) { return behind.contains(host.peer); });
    if (!found.empty()) return found;
    return Failure{printable(wanted) + " is on this host; to test it, use weave ping --from", 400};
  }
  if (found.size() == 1 && found.front().peer == hosts.front().peer)
    return Failure{printable(wanted) + " is this host", 400};
  if (found.size() == 1) return found;
  return Failure{which_host(wanted, "weave ping", found), 409};
}

Result<std::vector<HostReach>, Failure> hosts_to_ping(const Snapshot& snapshot,
                                                      const NameControl* names,
                                                      const std::string& wanted) {
  std::vector<HostReach> hosts = reach(snapshot);
  if (hosts.empty()) return hosts;
  if (!wanted.empty()) return find_host(snapshot, names, hosts, wanted);
  hosts.erase(hosts.begin());
  return hosts;
}

void serve_ping(const ApiCall& call) {
  // The hosts point into the snapshot.
  const auto snapshot =
      std::make_shared<const Snapshot>(call.control.snapshot(gossip::Detail::full));
  const auto hosts =
      hosts_to_ping(*snapshot, call.control.names(), call.request().parameter("host").value_or(""));
  if (!hosts) return call.reply(error_reply(hosts.error().status, hosts.error().text));
  PingRequest request{.full_size = call.request().parameter("size") == "full"};
  for (const HostReach& host : *hosts)
    request.peers.push_back(host.peer);
  const auto reply = [exchange = call.exchange, snapshot,
                      pinged = *hosts](const std::vector<PingResult>& results) {
    PingJson out = PingJson::array();
    for (std::size_t i = 0; i < results.size(); ++i)
      out.push_back(ping_json(*snapshot, pinged[i], results[i]));
    exchange->reply(json_reply(dump_json(out, 4) + "\n"));
  };
  if (!call.options.ping || !call.options.ping(request, reply)) {
    call.reply(error_reply(429, "too many pings are running; try again"));
  }
}

constexpr std::array kPingRoutes{
    Route{.method = "GET", .pattern = "/ping", .handle = serve_ping},
};

}  // namespace

std::span<const Route> ping_routes() {
  return kPingRoutes;
}

}  // namespace weft::daemon
