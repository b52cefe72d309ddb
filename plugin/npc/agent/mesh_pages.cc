// SPDX-License-Identifier: Apache-2.0
// The HTTP servers of `weave-npc --mesh`: its socket for `weave policy` and the map, and metrics.
#include "base/metrics_text.h"
#include "base/text.h"
#include "plugin/kube/core/http.h"
#include "plugin/npc/agent/mesh_agent.h"
#include "router/rules/answers.h"

namespace weft::npc {

namespace {

constexpr unsigned kMeshBadRequest = 400;
constexpr Duration kMeshListenAgain = std::chrono::seconds(5);
// A port scan must not flood Prometheus.
constexpr std::size_t kDeniedSeriesMax = 1000;

HttpResponse text_or_json(const HttpRequest& request, std::string text, const Json& json) {
  if (request.parameter("format") != "json") return {.body = std::move(text)};
  return {.content_type = "application/json", .body = kube::print(json) + "\n"};
}

HttpResponse mesh_verdict(const MeshRules& mesh, const HttpRequest& request) {
  const auto given = [&](const char* name) {
    return request.parameter(name).value_or("");
  };
  const auto answer =
      rules::test_connection(mesh.set, mesh.directory, {given("from"), given("to"), given("port")});
  if (!answer) return {.status = kMeshBadRequest, .body = answer.error().text + "\n"};
  const bool enforced = mesh.set.mode == rules::Mode::enforce;
  Json ingress{{"allowed", answer->allowed}, {"reason", answer->reason}};
  if (answer->line != 0) ingress["line"] = answer->line;
  return text_or_json(
      request,
      (answer->allowed ? "allowed: " : "denied: ") + answer->reason + "\n" +
          (enforced || answer->allowed ? "" : "The rules are in audit mode, so it passes.\n"),
      {{"allowed", answer->allowed}, {"enforced", enforced}, {"ingress", std::move(ingress)}});
}

HttpResponse mesh_rights(const MeshRules& mesh, const HttpRequest& request) {
  const std::string who = request.parameter("pod").value_or("");
  const auto rights = rules::rights_of(mesh.set, mesh.directory, who);
  if (!rights) return {.status = kMeshBadRequest, .body = rights.error().text + "\n"};
  std::string text =
      who + ": " + (rights->addresses.empty() ? "no address now" : join(rights->addresses, ", "));
  Json json{{"addresses", rights->addresses}, {"enforced", mesh.set.mode == rules::Mode::enforce}};
  for (const auto& [direction, lines] :
       {std::pair("ingress", &rights->incoming), std::pair("egress", &rights->outgoing)}) {
    text += std::string("\n") + direction + (lines->empty() ? ": nothing" : ":");
    json[direction] = Json::array();
    for (const rules::Rule* rule : *lines) {
      text += "\n  line " + std::to_string(rule->line) + ": " + rule->text();
      json[direction].push_back({{"line", rule->line}, {"rule", rule->text()}});
    }
  }
  return text_or_json(request, text + "\n", json);
}

HttpResponse mesh_suggestions(const MeshRules& mesh, const std::vector<std::string>& lines,
                              std::uint64_t unrecorded, const HttpRequest& request) {
  std::string text = "# Connections seen on " + mesh.directory.host_word(mesh.directory.self()) +
                     " that the rules do not allow. Review them before you apply them.\n";
  if (unrecorded != 0) {
    text += "# Incomplete: packets that were not recorded: " + std::to_string(unrecorded) + "\n";
  }
  for (const std::string& line : lines)
    text += line + "\n";
  return text_or_json(request, text, {{"rules", lines}, {"unrecorded", unrecorded}});
}

// The log has only connections that began in audit mode. Returns false if they cannot be listed.
bool add_open_connections(MeshSession& session, const MeshRules& mesh, rules::Denials& seen) {
  if (session.options().mode != Mode::audit) return true;
  const auto add = [&](const Connection& open) {
    const rules::Attempt attempt{mesh.directory.at(open.from), mesh.directory.at(open.to),
                                 rules::protocol_of(open.protocol, open.to.family()), open.port};
    // Other flows may never pass the bridge, and IGMP needs no rule.
    if (attempt.protocol && (attempt.from.host.known() || attempt.to.host.known()))
      seen.add(mesh.directory, attempt);
  };
  return session.cutter().audit(add).has_value();
}

HttpResponse mesh_names(const MeshRules& mesh, const HttpRequest& request) {
  Json out = Json::object();
  for (const auto& [name, text] : request.parameters) {
    const auto address = name == "address" ? IpAddr::parse(text) : std::nullopt;
    if (!address) continue;
    const rules::End end = mesh.directory.at(*address);
    if (end.is_host || !end.names.empty()) out[text] = mesh.directory.word_for(end);
  }
  return {.content_type = "application/json", .body = kube::print(out) + "\n"};
}

HttpResponse mesh_refused(const std::vector<DenyLog::Refused>& refused) {
  Json out = Json::array();
  for (const DenyLog::Refused& one : refused) {
    out.push_back({{"from", one.from.text()},
                   {"to", one.to.text()},
                   {"protocol", one.protocol},
                   {"why", one.why}});
  }
  return {.content_type = "application/json", .body = kube::print(out) + "\n"};
}

void write_denials(const rules::Denials& denials, MetricsText& out) {
  out.family("weavenpc_denied_total", "counter",
             "Connection attempts that access rules deny, or would deny outside audit mode.");
  std::size_t series = 0;
  for (const auto& [kind, seen] : denials.seen()) {
    if (++series > kDeniedSeriesMax) break;
    out.value(seen.count,
              {{"from", kind.from},
               {"to", kind.to},
               {"protocol", std::string(kind.protocol ? to_string(*kind.protocol) : "other")},
               {"dport", std::to_string(kind.port)}});
  }
}

}  // namespace

std::uint64_t MeshAgent::unrecorded() {
  return overflows_ + denials_.lost() +
         session_->enforcer().kernel().packets(Table::inet, "denied");
}

HttpResponse MeshAgent::socket_page(const HttpRequest& request) {
  if (request.path == "/tables") {
    return {.status = kMeshBadRequest,
            .body =
                "access rules apply to the whole mesh; to remove them, run weave policy remove "
                "on the host with the admin key\n"};
  }
  if (!silent_.empty() || !mesh_) {
    return {.status = kube::kUnavailable,
            .body = "weave-npc cannot follow weaver: " + silent_ + "\n"};
  }
  if (request.path == "/status") {
    return {.body = "access rules: " + std::to_string(mesh_->set.file.count()) + "\n" +
                    join(problems(), "\n")};
  }
  if (request.path == "/verdict") return mesh_verdict(*mesh_, request);
  if (request.path == "/pod") return mesh_rights(*mesh_, request);
  if (request.path == "/names") return mesh_names(*mesh_, request);
  if (request.path == "/refused") return mesh_refused(denials_.refused(loop_.now()));
  if (request.path == "/suggestions") {
    rules::Denials seen = denials_.totals();
    const bool complete = add_open_connections(*session_, *mesh_, seen);
    const std::uint64_t missed =
        unrecorded() + seen.unrecorded() - denials_.totals().unrecorded() + (complete ? 0 : 1);
    return mesh_suggestions(*mesh_, seen.suggest(mesh_->set, mesh_->directory), missed, request);
  }
  return {.status = kube::kNotFound,
          .body = "the endpoints are /status, /pod, /verdict, /refused, /names and /suggestions\n"};
}

HttpResponse MeshAgent::public_page(const HttpRequest& request) {
  if (request.path != "/metrics" || !session_) {
    return {.status = kube::kNotFound, .body = "the endpoint is /metrics\n"};
  }
  Enforcer& enforcer = session_->enforcer();
  MetricsText out;
  write_denials(denials_.totals(), out);
  if (const auto counted = enforcer.kernel().blocked()) blocked_.on_counted(*counted);
  const bool audit = mesh_->set.mode == rules::Mode::audit;
  out.family(audit ? "weavenpc_would_block_total" : "weavenpc_blocked_connections_total", "counter",
             "Connection attempts that access rules deny, as the kernel counts them.");
  for (const auto& [port, count] : blocked_.totals())
    out.value(count, {{"dport", std::to_string(port.second)}, {"protocol", port.first}});
  out.counter("weavenpc_policy_enforcement_errors",
              "Times that the kernel refused a change of its rules.", enforcer.counters().errors);
  out.counter("weavenpc_connections_cut_total",
              "Established connections that were cut because the rules now deny them.",
              session_->cutter().cut_total());
  out.counter("weavenpc_open_seconds_total",
              "Time during which another process had deleted or changed the policy tables.",
              enforcer.open_time());
  out.counter("weavenpc_unmarked_packets_total",
              "Packets that reached the access rules without Weft's packet mark.",
              session_->lost_marks().total());
  out.gauge("weavenpc_problems", "Reasons why the rules may not be in force.", problems().size());
  return {.content_type = kMetricsContentType, .body = out.take()};
}

void MeshAgent::listen() {
  std::string problem;
  const auto serve = [&](std::unique_ptr<io::HttpServer>& server, const io::HttpAddress& at,
                         HttpResponse (MeshAgent::*page)(const HttpRequest&)) {
    if (server) return;
    auto made = io::HttpServer::listen(
        loop_, at, [this, page](const std::shared_ptr<io::HttpExchange>& exchange) {
          exchange->reply((this->*page)(exchange->request()));
        });
    if (made) server = std::move(*made);
    if (!made) problem = "cannot listen on " + at.text() + ": " + to_string(made.error());
  };
  serve(socket_, {io::UnixPath{options_.directory + "/npc.sock"}}, &MeshAgent::socket_page);
  if (mesh_) serve(metrics_, options_.metrics, &MeshAgent::public_page);
  if (!problem.empty()) listen_again_.arm(loop_.now() + kMeshListenAgain);
  if (std::exchange(listen_problem_, problem) != problem && !problem.empty()) {
    log_(kube::line(LogLevel::error, "main", problem + "; trying again"));
  }
}

}  // namespace weft::npc
