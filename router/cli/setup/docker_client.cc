// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/docker_client.h"

#include "base/json/parse.h"
#include "router/io/http_client.h"

namespace weft::cli {

namespace {

constexpr std::uint64_t kDockerAnswerMax = 16UL << 20;
constexpr unsigned kDockerRefuses = 300;

// Docker's errors are {"message": "…"}.
std::string message_in(const HttpResponse& reply, const nlohmann::json& body) {
  if (body.is_object() && body.contains("message") && body["message"].is_string()) {
    return body["message"].get<std::string>();
  }
  return "status " + std::to_string(reply.status);
}

}  // namespace

Result<nlohmann::json, Failure> DockerClient::ask(const std::string& method,
                                                  const std::string& target,
                                                  const std::string& body) const {
  HttpCall call{.method = method,
                .target = target,
                .headers = {{"Content-Type", "application/json"}},
                .form = {},
                .body = body,
                .body_max = kDockerAnswerMax};
  const auto reply = io::fetch(io::HttpAddress{io::UnixPath{socket_}}, call);
  if (!reply) {
    return Failure{"Docker does not answer at " + socket_ + ": " + to_string(reply.error())};
  }
  auto answer = parse_json(reply->body);
  if (reply->status >= kDockerRefuses) {
    return Failure{"Docker returned an error: " + message_in(*reply, answer), reply->status};
  }
  return answer;
}

}  // namespace weft::cli
