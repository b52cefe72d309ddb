// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/paths_format.h"

#include <algorithm>
#include <cstdio>

#include "router/daemon/status/format.h"
#include "router/daemon/status/link_format.h"

namespace weft::daemon {
namespace {

using dataplane::DirectPath;
using dataplane::RelayedPeer;
using Json = nlohmann::ordered_json;

constexpr std::size_t kHostWidth = 37;

double milliseconds(Duration trip) {
  return std::chrono::duration<double, std::milli>(trip).count();
}

long long seconds(Duration time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

std::string why(const RelayedPeer& host) {
  if (!host.trouble.empty()) return host.trouble;
  return host.why_relayed.empty() ? "no traffic to this host, so no direct path was attempted"
                                  : host.why_relayed;
}

std::string direct_text(const Snapshot& snapshot, const DirectPath& path) {
  std::string out = "direct   " + path.to.text() + " ";
  if (path.round_trip) {
    char trip[32];
    std::snprintf(trip, sizeof trip, " rtt=%.1fms", milliseconds(*path.round_trip));
    out += trip;
  }
  return out + " mtu=" + std::to_string(path.mtu) +
         " since=" + std::to_string(seconds(snapshot.now - path.since)) + "s";
}

std::string relayed_text(const Snapshot& snapshot, const RelayedPeer& host) {
  const std::string nickname = nickname_of(snapshot, host.by);
  std::string out =
      "relayed  by " + (nickname.empty() ? host.by.text() : printable(nickname)) + ": " + why(host);
  if (host.retry && *host.retry > snapshot.now) {
    out += "; next try in " + std::to_string(seconds(*host.retry - snapshot.now)) + "s";
  }
  return out;
}

}  // namespace

std::size_t direct_count(const Snapshot& snapshot) {
  return static_cast<std::size_t>(std::ranges::count_if(
      snapshot.relayed, [](const RelayedPeer& host) { return host.direct.has_value(); }));
}

std::string status_paths(const Snapshot& snapshot) {
  std::string out;
  for (const RelayedPeer& host : snapshot.relayed) {
    out += pad_right(peer_label(host.peer, nickname_of(snapshot, host.peer)), kHostWidth) + " " +
           (host.direct ? direct_text(snapshot, *host.direct) : relayed_text(snapshot, host)) +
           "\n";
  }
  return out;
}

Json paths_report(const Snapshot& snapshot) {
  Json out = Json::array();
  for (const RelayedPeer& host : snapshot.relayed) {
    Json path = {{"Name", host.peer.text()},
                 {"NickName", nickname_of(snapshot, host.peer)},
                 {"Direct", host.direct.has_value()}};
    if (host.direct) {
      path["Address"] = host.direct->to.text();
      path["MTU"] = host.direct->mtu;
      if (host.direct->round_trip) path["RoundTripMs"] = milliseconds(*host.direct->round_trip);
      if (host.direct->lost_percent) path["LostPercent"] = *host.direct->lost_percent;
      path["Since"] = rfc3339(snapshot.wall.wall(host.direct->since));
    } else {
      path["By"] = host.by.text();
      path["Reason"] = why(host);
      if (host.retry && *host.retry > snapshot.now)
        path["NextTry"] = rfc3339(snapshot.wall.wall(*host.retry));
    }
    out.push_back(std::move(path));
  }
  return out;
}

}  // namespace weft::daemon
