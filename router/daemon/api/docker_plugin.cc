// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/docker_plugin.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "base/json/dump.h"
#include "base/json/json.h"

namespace weft::daemon {
namespace {

using DockerJson = nlohmann::json;

constexpr std::string_view kInstead =
    "no driver is needed for Weft's network: run \"weave setup docker\", then use --network weave";

// What takes something away is done, for nothing is there.
constexpr std::array<std::string_view, 7> kTakeAway{
    "/NetworkDriver.DeleteNetwork",  "/NetworkDriver.DeleteEndpoint",
    "/NetworkDriver.Leave",          "/NetworkDriver.RevokeExternalConnectivity",
    "/NetworkDriver.DiscoverDelete", "/IpamDriver.ReleasePool",
    "/IpamDriver.ReleaseAddress"};

DockerJson plugin_answer(std::string_view path) {
  if (path == "/Plugin.Activate") return {{"Implements", {"NetworkDriver", "IpamDriver"}}};
  if (path == "/NetworkDriver.GetCapabilities") return {{"Scope", "local"}};
  if (path == "/IpamDriver.GetCapabilities") return DockerJson::object();
  if (path == "/IpamDriver.GetDefaultAddressSpaces") {
    return {{"LocalDefaultAddressSpace", "weave"}, {"GlobalDefaultAddressSpace", "weave"}};
  }
  if (std::find(kTakeAway.begin(), kTakeAway.end(), path) != kTakeAway.end())
    return DockerJson::object();
  // Docker reads one or the other.
  return {{"Err", kInstead}, {"Error", kInstead}};
}

}  // namespace

std::optional<HttpResponse> answer_docker_plugin(const HttpRequest& request) {
  const std::string& path = request.path;
  const bool is_ours = path.starts_with("/Plugin.") || path.starts_with("/NetworkDriver.") ||
                       path.starts_with("/IpamDriver.");
  if (!is_ours || request.method != "POST") return std::nullopt;
  return HttpResponse{.content_type = "application/vnd.docker.plugins.v1.1+json",
                      .body = dump_json(plugin_answer(path)) + "\n",
                      .headers = {}};
}

}  // namespace weft::daemon
