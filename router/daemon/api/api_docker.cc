// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api_docker.h"

#include <array>
#include <memory>

#include "base/json/json.h"
#include "base/text.h"
#include "router/daemon/docker/docker_control.h"
#include "router/daemon/docker/free_block.h"
#include "router/daemon/status/report_json.h"

namespace weft::daemon {
namespace {

constexpr std::size_t kServersSizeMax = 1024;

HttpResponse docker_reply(const DockerInfo& info) {
  nlohmann::ordered_json body{
      {"api", info.api},
      {"plugin", info.plugin},
      {"bridge", info.bridge},
      {"mtu", info.mtu},
      {"subnet", info.subnet.text()},
      {"gateway", info.gateway ? info.gateway->text() : ""},
      {"block", info.block ? info.block->text() : ""},
      {"servers", info.servers},
  };
  if (!info.search.empty()) body["search"] = info.search;
  if (!info.options.empty()) body["options"] = info.options;
  return json_reply(compact_json_text(body) + "\n");
}

void serve_docker(const ApiCall& call) {
  call.reply(docker_reply(call.control.docker().info()));
}

// What a request asks for, or nothing after an answer was sent.
std::optional<DockerRequest> parse_request(const ApiCall& call) {
  DockerRequest out;
  if (const auto text = call.request().parameter("block")) {
    out.block = Cidr::parse(*text);
    const Cidr subnet = call.control.ipam_config().default_subnet;
    const bool fits = out.block && out.block->is_subnet() &&
                      out.block->prefix_len() >= kBlockLenMin && subnet.contains(out.block->addr());
    if (!fits) {
      call.reply(error_reply(
          400, *text + " is not a block within " + subnet.text() + " of at most 1024 addresses"));
      return std::nullopt;
    }
  }
  if (const auto text = call.request().parameter("size")) {
    const auto size = parse_u64(*text);
    if (!size || *size < kBlockLenMin || *size > kBlockLenMax) {
      call.reply(error_reply(400, "size must be a prefix length from " +
                                      std::to_string(kBlockLenMin) + " to " +
                                      std::to_string(kBlockLenMax) + ", not " + *text));
      return std::nullopt;
    }
    out.prefix_len = static_cast<unsigned>(*size);
  }
  out.servers = call.request().parameter("servers");
  if (out.servers == "") out.servers.reset();
  out.search = call.request().parameter("search");
  out.options = call.request().parameter("options");
  const std::string all =
      out.servers.value_or("") + out.search.value_or("") + out.options.value_or("");
  if (all.size() <= kServersSizeMax) return out;
  call.reply(error_reply(400, "too many DNS servers, search domains or resolver options"));
  return std::nullopt;
}

void set_up_docker(const ApiCall& call) {
  auto request = parse_request(call);
  if (!request) return;
  const auto abandoned = std::make_shared<bool>(false);
  call.exchange->on_abort([abandoned] { *abandoned = true; });
  request->is_abandoned = [abandoned] {
    return *abandoned;
  };
  DockerControl& docker = call.control.docker();
  docker.set_up(*request, [&docker, exchange = call.exchange](const Result<void, Failure>& done) {
    exchange->reply(done ? docker_reply(docker.info()) : error_reply(409, done.error().text));
  });
}

void take_docker_back(const ApiCall& call) {
  call.control.docker().take_back(
      [call] { call.reply_when_saved(Saved::docker, empty_reply(204)); });
}

constexpr std::array kDockerRoutes{
    Route{.method = "GET", .pattern = "/docker", .needs_ipam = true, .handle = serve_docker},
    Route{.method = "PUT",
          .pattern = "/docker",
          .changes = true,
          .needs_ipam = true,
          .handle = set_up_docker},
    Route{.method = "DELETE",
          .pattern = "/docker",
          .changes = true,
          .needs_ipam = true,
          .handle = take_docker_back},
};

}  // namespace

std::span<const Route> docker_routes() {
  return kDockerRoutes;
}

}  // namespace weft::daemon
