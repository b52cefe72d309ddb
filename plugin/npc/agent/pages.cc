// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/pages.h"

#include "base/text.h"
#include "plugin/kube/core/http.h"
#include "plugin/npc/core/policy_words.h"

namespace weft::npc {
namespace {

constexpr unsigned kBadRequest = 400;
constexpr Duration kListenAgain = std::chrono::seconds(5);

HttpResponse page(unsigned status, std::string body) {
  return {.status = status, .body = std::move(body)};
}

HttpResponse public_page(Agent& agent, const HttpRequest& request, WallOffset wall) {
  if (request.path == "/metrics") {
    return {.status = 200, .content_type = kMetricsContentType, .body = metrics_text(agent, wall)};
  }
  if (request.path == "/healthz") return page(200, "ok\n");
  if (request.path == "/readyz") {
    const std::string why = agent.not_ready();
    return why.empty() ? page(200, "ok\n") : page(kube::kUnavailable, why + "\n");
  }
  return page(kube::kNotFound, "the endpoints are /metrics, /healthz and /readyz\n");
}

std::string value(const HttpRequest& request, std::string_view name) {
  return request.parameter(name).value_or("");
}

// Why this node blocks nothing, whatever policies say; empty: they are enforced.
std::string not_enforced(const Agent& agent) {
  if (agent.enforcer().stopped()) return "switched off by `weave policy off`";
  if (agent.options().policy.mode == Mode::audit) return "WEFT_NPC_MODE is audit";
  return "";
}

HttpResponse refuse(const Error& error, const std::string& about) {
  const bool absent = error.code == Errc::not_found;
  return page(absent ? kube::kNotFound : kBadRequest,
              (about.empty() ? "" : about + ": ") + std::string(error.what) + "\n");
}

HttpResponse words_of(const Agent& agent, Answer answer, const HttpRequest& request) {
  const std::string why_not = not_enforced(agent);
  const std::string stale = join(agent.behind(), "; ");
  if (value(request, "format") != "json") {
    if (!stale.empty()) answer.text += "this answer may be stale: " + stale + "\n";
    if (!why_not.empty()) answer.text += "but this node enforces nothing: " + why_not + "\n";
    return page(200, answer.text);
  }
  answer.json["enforced"] = why_not.empty();
  if (!stale.empty()) answer.json["stale"] = stale;
  return {
      .status = 200, .content_type = "application/json", .body = kube::print(answer.json) + "\n"};
}

HttpResponse verdict_page(const Agent& agent, const HttpRequest& request) {
  const Cluster& cluster = agent.enforcer().policy().cluster();
  for (const char* end : {"from", "to"}) {
    const std::string who = value(request, end);
    if (const auto address = addresses_meant(cluster, who); !address) {
      return refuse(address.error(), who);
    }
  }
  const NodePolicyOptions& options = agent.options().policy;
  auto answer = test_connection(
      cluster, {.own_node_open = options.own_node_open, .multicast = options.multicast},
      value(request, "from"), value(request, "to"), value(request, "port"));
  return answer ? words_of(agent, std::move(*answer), request) : refuse(answer.error(), "");
}

Result<Attachment, Failure> read_attachment(const HttpRequest& request) {
  Attachment out{.pod = {.name_space = value(request, "namespace"),
                         .name = value(request, "name"),
                         .uid = value(request, "uid")},
                 .interface = value(request, "link"),
                 .addresses = {},
                 .router = parse_bool(value(request, "router")).value_or(false)};
  for (const auto& [name, text] : request.parameters) {
    if (name != "address") continue;
    const auto address = IpAddr::parse(text);
    if (!address) return Failure{"address '" + text + "' is not an IP address"};
    out.addresses.push_back(*address);
  }
  if (out.pod.name_space.empty() || out.pod.name.empty() || out.interface.empty() ||
      out.addresses.empty()) {
    return Failure{"namespace, name, link and address are needed"};
  }
  return out;
}

// Answers queries of `weave policy`, and none before everything is known: the answer could be
// wrong.
HttpResponse query_page(const Agent& agent, const HttpRequest& request) {
  if (const std::string why = agent.not_ready(); !why.empty()) {
    return page(kube::kUnavailable, why + "\n");
  }
  if (request.path == "/verdict") return verdict_page(agent, request);
  const std::string pod = value(request, "pod");
  auto answer = show_policies(agent.enforcer().policy().cluster(), pod);
  return answer ? words_of(agent, std::move(*answer), request) : refuse(answer.error(), pod);
}

void answer_pod_request(Agent& agent, const std::shared_ptr<io::HttpExchange>& exchange) {
  const HttpRequest& request = exchange->request();
  if (request.method == "GET") return exchange->reply(query_page(agent, request));
  if (request.method == "DELETE") {
    agent.forget(value(request, "link"));
    return exchange->reply(page(200, ""));
  }
  const auto attachment = read_attachment(request);
  if (!attachment) return exchange->reply(page(kBadRequest, attachment.error().text + "\n"));
  agent.admit(*attachment, [exchange](const Result<void, Failure>& admitted) {
    exchange->reply(admitted ? page(200, "")
                             : page(kube::kUnavailable, admitted.error().text + "\n"));
  });
}

// For weaver's map: what was refused here in the last minute.
HttpResponse refused_page(const Agent& agent) {
  kube::Json out = kube::Json::array();
  for (const DenyLog::Refused& one : agent.refused()) {
    out.push_back({{"from", one.from.text()},
                   {"to", one.to.text()},
                   {"protocol", one.protocol},
                   {"why", one.why}});
  }
  return {.status = 200, .content_type = "application/json", .body = kube::print(out) + "\n"};
}

// For weaver's map: the pods that have these addresses.
HttpResponse names_page(const Agent& agent, const HttpRequest& request) {
  kube::Json out = kube::Json::object();
  for (const auto& [name, text] : request.parameters) {
    const auto address = name == "address" ? IpAddr::parse(text) : std::nullopt;
    if (!address) continue;
    const std::string pod = agent.enforcer().policy().pod_at(*address);
    if (!pod.empty()) out[text] = pod;
  }
  return {.status = 200, .content_type = "application/json", .body = kube::print(out) + "\n"};
}

HttpResponse off_page(Agent& agent) {
  const auto done = agent.switch_off();
  return done ? page(200, "") : page(500, to_string(done.error()) + "\n");
}

}  // namespace

void answer_socket(Agent& agent, const std::shared_ptr<io::HttpExchange>& exchange) {
  const HttpRequest& request = exchange->request();
  if (request.path == "/pod") return answer_pod_request(agent, exchange);
  if (request.path == "/tables" && request.method == "DELETE") {
    return exchange->reply(off_page(agent));
  }
  if (request.path == "/tables" && request.method == "PUT") {
    agent.switch_on();
    return exchange->reply(page(200, ""));
  }
  if (request.path == "/verdict") return exchange->reply(query_page(agent, request));
  if (request.path == "/refused") return exchange->reply(refused_page(agent));
  if (request.path == "/names") return exchange->reply(names_page(agent, request));
  if (request.path != "/status") {
    return exchange->reply(
        page(kube::kNotFound,
             "the endpoints are /pod, /verdict, /refused, /names, /status and /tables\n"));
  }
  const unsigned status = agent.not_ready().empty() ? 200 : kube::kUnavailable;
  exchange->reply(page(status, status_text(agent)));
}

std::string status_text(const Agent& agent) {
  const Summary summary = agent.enforcer().policy().summary();
  const std::string why = agent.not_ready();
  const std::string why_not = not_enforced(agent);
  std::string out = "Enforced: " + (why_not.empty() ? std::string("yes") : "no, " + why_not) + "\n";
  out += "Ready: " + (why.empty() ? "yes" : "no, " + why) + "\n";
  out += "NetworkPolicies: " + std::to_string(summary.network_policies) + "\n";
  out += "ClusterNetworkPolicies: " + std::to_string(summary.cluster_network_policies) + "\n";
  out += "Pods isolated here: " + std::to_string(summary.isolated_ingress) + " for ingress, " +
         std::to_string(summary.isolated_egress) + " for egress\n";
  for (const std::string& problem : agent.problems())
    out += "Problem: " + problem + "\n";
  if (agent.options().policy.mode == Mode::audit) {
    out +=
        "Advice: audit mode allows the traffic that policies deny; set policy.mode (WEFT_NPC_MODE) "
        "to enforce\n";
  }
  for (const std::string& reason : agent.behind())
    out += "Behind: " + reason + "\n";
  return out;
}

Pages::Pages(io::EventLoop& loop, Agent& agent, kube::Log log)
    : loop_(loop), agent_(agent), log_(std::move(log)), retry_(loop, [this] { listen(); }) {
  listen();
}

bool Pages::serve(std::unique_ptr<io::HttpServer>& server, const io::HttpAddress& at,
                  io::HttpHandler handler) {
  if (server) return true;
  auto made = io::HttpServer::listen(loop_, at, std::move(handler));
  if (made) {
    server = std::move(*made);
    return true;
  }
  const std::string why = "cannot listen on " + at.text() + ": " + to_string(made.error());
  if (why != said_) log_(kube::line(LogLevel::error, "main", why + "; trying again"));
  said_ = why;
  return false;
}

void Pages::listen() {
  const io::HttpAddress socket{io::UnixPath{agent_.options().directory + "/npc.sock"}};
  const bool asked =
      serve(socket_, socket, [this](const std::shared_ptr<io::HttpExchange>& exchange) {
        if (exchange->request().path != "/metrics") return answer_socket(agent_, exchange);
        exchange->reply(public_page(agent_, exchange->request(), loop_.wall_offset()));
      });
  const bool counted =
      serve(metrics_, agent_.options().metrics,
            [this](const std::shared_ptr<io::HttpExchange>& exchange) {
              exchange->reply(public_page(agent_, exchange->request(), loop_.wall_offset()));
            });
  if (!asked || !counted) retry_.arm(loop_.now() + kListenAgain);
}

}  // namespace weft::npc
