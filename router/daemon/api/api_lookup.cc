// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api_lookup.h"

#include <array>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "router/daemon/api/name_matches.h"
#include "router/daemon/status/host_lookup.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {
namespace {

nlohmann::json match_json(const Snapshot& snapshot, const NameMatch& match) {
  nlohmann::json addresses = nlohmann::json::array();
  for (const IpAddr& address : match.addresses)
    addresses.push_back(address.text());
  return {{"kind", to_string(match.kind)},
          {"host", match.host.known() ? host_display_name(snapshot, match.host) : ""},
          {"here", match.host == snapshot.mesh.name},
          {"offline", match.is_offline},
          {"container", match.container},
          {"addresses", std::move(addresses)},
          {"text", match.text},
          {"former", match.former}};
}

void serve_lookup(const ApiCall& call) {
  if (call.hides_names()) return call.reply(names_hidden_reply());
  const std::string name = call.request().parameter("name").value_or("");
  if (name.empty()) return call.reply(error_reply(400, "the parameter name is missing"));
  const Snapshot snapshot = call.control.snapshot(gossip::Detail::brief);
  nlohmann::json out{{"matches", nlohmann::json::array()},
                     {"offlineHosts", nlohmann::json::array()}};
  for (const NameMatch& match : match_name(snapshot, call.control.names(), name))
    out["matches"].push_back(match_json(snapshot, match));
  for (const health::Host& host : snapshot.hosts) {
    if (host.presence == health::Presence::offline && host.permanent())
      out["offlineHosts"].push_back(host_display_name(snapshot, host.name));
  }
  call.reply(json_reply(dump_json(out, 4) + "\n"));
}

constexpr std::array kLookupRoutes{
    Route{.method = "GET", .pattern = "/lookup", .handle = serve_lookup},
};

}  // namespace

std::span<const Route> lookup_routes() {
  return kLookupRoutes;
}

}  // namespace weft::daemon
