// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/local_api.h"

#include <utility>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/text.h"
#include "router/daemon/api/api_call.h"
#include "router/daemon/api/docker_plugin.h"

namespace weft::daemon {
namespace {

using Json = nlohmann::json;

constexpr unsigned kNotGivenHere = 409;

// A weave-npc that does not ask for all families refuses a list with IPv6 in it.
void reply_with_pods(io::HttpExchange& exchange, const peer::PodNews::News& news,
                     const AddressMapping& mapping) {
  const bool ipv6 = exchange.request().parameter("family") == "all" && mapping.has(Family::ipv6);
  Json pods = Json::array();
  for (const peer::AnnouncedPod& pod : news.pods) {
    Json addresses = Json::array();
    for (Ipv4Addr number : pod.addresses) {
      addresses.push_back(number.text());
      if (ipv6) addresses.push_back(mapping.in(Family::ipv6, number).text());
    }
    pods.push_back({{"uid", pod.uid},
                    {"namespace", pod.name_space},
                    {"name", pod.name},
                    {"addresses", std::move(addresses)}});
  }
  exchange.reply(
      json_reply(dump_json(Json{{"next", std::to_string(news.next)}, {"pods", std::move(pods)}})));
}

}  // namespace

io::HttpHandler LocalApi::handler() {
  return [this](const std::shared_ptr<io::HttpExchange>& exchange) {
    answer(exchange);
  };
}

void LocalApi::answer(const std::shared_ptr<io::HttpExchange>& exchange) {
  const HttpRequest& request = exchange->request();
  if (auto answered = answer_docker_plugin(request)) return exchange->reply(std::move(*answered));
  if (request.path == "/map-token" && request.method == "GET") {
    return exchange->reply(text_reply(200, map_token_));
  }
  if (request.path == "/access-rules/view" && request.method == "GET" && rules_view_) {
    return rules_view_(exchange);
  }
  if (request.path != "/pods") return exchange->reply(not_found_reply());
  if (request.method == "POST") return announce_pod(*exchange);
  if (request.method == "GET") return serve_pods(exchange);
  HttpResponse refused = empty_reply(405);
  refused.headers.emplace("Allow", "GET, POST");
  exchange->reply(std::move(refused));
}

void LocalApi::announce_pod(io::HttpExchange& exchange) const {
  const HttpRequest& request = exchange.request();
  peer::AnnouncedPod pod{.uid = request.parameter("uid").value_or(""),
                         .name_space = request.parameter("namespace").value_or(""),
                         .name = request.parameter("name").value_or(""),
                         .addresses = {}};
  for (const auto& [name, text] : request.parameters) {
    if (name != "address") continue;
    const auto address = IpAddr::parse(text);
    if (!address) return exchange.reply(error_reply(400, "'" + text + "' is not an IP address"));
    const auto number = pods_.mapping.number_of(*address);
    if (number && std::ranges::count(pod.addresses, *number) == 0) pod.addresses.push_back(*number);
  }
  if (pod.addresses.empty() && request.parameter("address")) {
    const unsigned status = pods_.mapping.has(Family::ipv6) ? kNotGivenHere : 400;
    return exchange.reply(
        error_reply(status, "none of the addresses is IPv4 or within this host's IPv6 prefix"));
  }
  const Result<> done = pods_.announce(pod);
  if (done) return exchange.reply(empty_reply(204));
  const bool refused = done.error().code == Errc::refused;
  exchange.reply(error_reply(refused ? kNotGivenHere : 400, done.error().what));
}

// Without `since` everything is told at once, so that a new reader need not wait.
void LocalApi::serve_pods(const std::shared_ptr<io::HttpExchange>& exchange) {
  const auto text = exchange->request().parameter("since");
  const auto since = text ? parse_u64(*text) : std::optional<std::uint64_t>(0);
  if (!since) {
    return exchange->reply(
        error_reply(400, "'since' must be the 'next' value of an earlier response"));
  }
  const auto news = pods_.news(*since);
  if (!text || !news.pods.empty()) return reply_with_pods(*exchange, news, pods_.mapping);
  const std::uint64_t id = ++last_id_;
  waiting_.push_back({id, *since, exchange});
  exchange->on_abort(
      [this, id] { std::erase_if(waiting_, [&](const Waiting& w) { return w.id == id; }); });
}

void LocalApi::on_pod_news() {
  for (Waiting& one : std::exchange(waiting_, {})) {
    const auto news = pods_.news(one.since);
    if (news.pods.empty()) {
      waiting_.push_back(std::move(one));
    } else {
      reply_with_pods(*one.exchange, news, pods_.mapping);
    }
  }
}

}  // namespace weft::daemon
