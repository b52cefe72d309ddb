// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api_status.h"

#include <array>
#include <functional>

#include "base/json/json.h"
#include "base/metrics_text.h"
#include "router/daemon/api/report_query.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/metrics.h"
#include "router/daemon/status/paths_format.h"
#include "router/daemon/status/report_json.h"
#include "router/daemon/status/routes_format.h"
#include "router/daemon/status/snapshot.h"
#include "router/daemon/status/status_text.h"

namespace weft::daemon {
namespace {

using Json = nlohmann::ordered_json;

// Answers with a part of the status: text for people, or JSON with ?format=json. The code is 503,
// with the whole answer all the same, while the daemon is not ready.
void reply_status(const ApiCall& call, std::string (*text)(const Snapshot&),
                  const std::function<Json(const Snapshot&)>& json, gossip::Detail detail,
                  const std::string& variant = "") {
  const std::string format = call.request().parameter("format").value_or("text");
  if (format != "text" && format != "json") {
    call.reply(error_reply(400, "error: format must be text or json"));
    return;
  }
  const Render render = [format, text, json](const Snapshot& snapshot) {
    HttpResponse response = format == "json" ? json_reply(json_text(json(snapshot)) + "\n")
                                             : text_reply(200, text(snapshot));
    response.status = snapshot.ready ? 200 : 503;
    return response;
  };
  call.render(format + variant, render, detail);
}

// The same, for a view whose JSON is the report's value at `pointer`.
void reply_part(const ApiCall& call, std::string (*text)(const Snapshot&), const char* pointer,
                const std::string& variant = "") {
  const ReportParts parts{.pointers = {pointer}};
  const auto json = [parts, at = Json::json_pointer(pointer)](const Snapshot& snapshot) {
    Json whole = report(snapshot, parts);
    return whole.contains(at) ? std::move(whole[at]) : Json();
  };
  reply_status(call, text, json, detail_for(parts), variant);
}

void serve_status(const ApiCall& call) {
  reply_status(call, status_overview, overview, gossip::Detail::full);
}

void serve_connections(const ApiCall& call) {
  reply_part(call, status_connections, "/Router/Connections");
}

void serve_peers(const ApiCall& call) {
  reply_part(call, status_peers, "/Router/Peers");
}

void serve_targets(const ApiCall& call) {
  reply_part(call, status_targets, "/Router/Targets");
}

void serve_ipam(const ApiCall& call) {
  reply_part(call, status_ipam, "/IPAM");
}

Json report_for(const Snapshot& snapshot, const ReportParts& parts, bool without_names) {
  Json whole = report(snapshot, parts);
  if (without_names && snapshot.dns) whole["DNS"]["Entries"] = nullptr;
  return whole;
}

void serve_dns(const ApiCall& call) {
  if (call.hides_names()) return call.reply(names_hidden_reply());
  const bool nicknames = call.request().parameter("names") == "true";
  reply_part(call, nicknames ? status_dns_with_nicknames : status_dns, "/DNS",
             nicknames ? "+names" : "");
}

void serve_paths(const ApiCall& call) {
  reply_status(call, status_paths, paths_report, gossip::Detail::brief);
}

void serve_subnet_routes(const ApiCall& call) {
  reply_status(call, status_subnet_routes, subnet_routes_report, gossip::Detail::brief);
}

// The whole report has every connection of the mesh, which is too much for a check that polls.
HttpResponse health_reply(const Snapshot& snapshot) {
  const Json whole = report(snapshot, {.pointers = {}});
  Json out = Json::object();
  for (const char* key : {"Ready", "Degraded", "Conditions"})
    out[key] = whole.value(key, Json());
  return json_reply(json_text(out));
}

void serve_report(const ApiCall& call) {
  const HttpRequest& request = call.request();
  if (request.parameter("only") == "health") {
    return call.render("health", health_reply, gossip::Detail::brief);
  }
  if (request.parameter("only") == "mesh") {
    return call.render("mesh", [](const Snapshot& snapshot) {
      return json_reply(compact_json_text(mesh_report(snapshot)));
    });
  }
  std::vector<std::string> formats;
  for (const auto& [name, value] : request.parameters) {
    if (name == "format") formats.push_back(value);
  }
  const auto accept = request.headers.find("accept");
  const bool wants_json =
      accept != request.headers.end() && mentions(accept->second, "application/json");
  const bool hidden = call.hides_names();
  const std::string audience = hidden ? "remote " : "local ";
  if (wants_json || (formats.size() == 1 && formats[0] == "json")) {
    call.render(audience + "json", [hidden](const Snapshot& s) {
      return json_reply(json_text(report_for(s, {}, hidden)));
    });
    return;
  }
  if (formats.size() != 1) {
    call.reply(error_reply(400, "error: must supply one format parameter"));
    return;
  }
  const ReportParts parts = queried_parts(formats[0]);
  const Render render = [query = formats[0], parts, hidden](const Snapshot& snapshot) {
    QueryAnswer answer = query_report(report_for(snapshot, parts, hidden), query);
    HttpResponse response = text_reply(answer.status, std::move(answer.body));
    if (answer.status != 200) response.headers.emplace("X-Content-Type-Options", "nosniff");
    return response;
  };
  call.render(audience + formats[0], render, detail_for(parts));
}

void serve_metrics(const ApiCall& call) {
  call.render(
      "",
      [stats = call.options.process_stats](const Snapshot& snapshot) {
        return HttpResponse{.content_type = kMetricsContentType,
                            .body = metrics_text(snapshot, stats())};
      },
      gossip::Detail::brief);
}

void serve_hosts(const ApiCall& call) {
  const Render render = [](const Snapshot& snapshot) {
    return json_reply(json_text(hosts_report(snapshot)) + "\n");
  };
  call.render("", render, gossip::Detail::brief);
}

// An answer of any kind proves that the control loop runs.
void serve_alive(const ApiCall& call) {
  call.reply(text_reply(200, "alive\n"));
}

// weave-kube asks with ?for=pods. The CNI plugin's STATUS does not, because its failure would evict
// the running pods.
void serve_ready(const ApiCall& call) {
  if (call.request().parameter("for") == "pods" && call.control.refuses_pods())
    return call.reply(text_reply(503, std::string(kForeignGateway) + "\n"));
  const bool ready = call.control.ready();
  call.reply(ready ? text_reply(200, "ready\n") : text_reply(503, "not ready yet\n"));
}

constexpr Route read(std::string_view pattern, void (*handle)(const ApiCall&)) {
  return {.method = "GET", .pattern = pattern, .group = RouteGroup::status, .handle = handle};
}

constexpr std::array kStatusRoutes{
    Route{.method = "GET",
          .pattern = "/metrics",
          .group = RouteGroup::metrics,
          .handle = serve_metrics},
    read("/healthz", serve_alive),
    read("/readyz", serve_ready),
    read("/status", serve_status),
    read("/status/connections", serve_connections),
    read("/status/peers", serve_peers),
    read("/status/targets", serve_targets),
    read("/status/ipam", serve_ipam),
    read("/status/dns", serve_dns),
    read("/status/paths", serve_paths),
    read("/status/routes", serve_subnet_routes),
    read("/report", serve_report),
    read("/hosts", serve_hosts),
};

}  // namespace

std::span<const Route> status_routes() {
  return kStatusRoutes;
}

}  // namespace weft::daemon
