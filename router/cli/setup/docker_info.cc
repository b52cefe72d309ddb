// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/docker_info.h"

#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/plain_word.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/weaver_options.h"
#include "router/config/settings.h"

namespace weft::cli {

namespace {

using nlohmann::json;

constexpr unsigned kNoSuchPath = 404;

std::vector<std::string> blank_separated(const std::string& text) {
  std::vector<std::string> out;
  for (const std::string_view word : split(text, ' '))
    if (!word.empty()) out.emplace_back(word);
  return out;
}

}  // namespace

Result<DockerInfo, Failure> parse_docker_info(const Result<std::string, Failure>& answer) {
  if (!answer) {
    if (answer.error().status != kNoSuchPath) return answer.error();
    return Failure{"weaver runs without address allocation (--ipalloc-range), or is too old",
                   kNoSuchPath};
  }
  const json body = parse_json(*answer);
  const auto subnet = Cidr::parse(body.is_object() ? body.value("subnet", "") : "");
  if (!subnet) return Failure{"cannot parse the daemon's reply"};
  DockerInfo out{.api = body.value("api", ""),
                 .plugin = body.value("plugin", ""),
                 .bridge = body.value("bridge", ""),
                 .gateway = body.value("gateway", ""),
                 .block = body.value("block", ""),
                 .mtu = body.value("mtu", 0),
                 .subnet = *subnet,
                 .servers = blank_separated(body.value("servers", "")),
                 .search = blank_separated(body.value("search", "")),
                 .options = blank_separated(body.value("options", ""))};
  std::erase_if(out.servers, [](const std::string& server) { return !IpAddr::parse(server); });
  // Root writes these into Docker's files, and the bridge's name into a command of its unit.
  if (!is_plain_word(out.bridge)) {
    return Failure{"the bridge's name has special characters: " + printable(out.bridge)};
  }
  if (printable(out.plugin) != out.plugin || (!out.block.empty() && !Cidr::parse(out.block)) ||
      (!out.gateway.empty() && !Ipv4Addr::parse(out.gateway))) {
    return Failure{"cannot parse the daemon's reply"};
  }
  return out;
}

Result<DockerInfo, Failure> docker_info(const Api& api) {
  return parse_docker_info(api.ask({.target = "/docker"}));
}

std::string bridge_of(const json& network) {
  if (!network.is_object() || network.value("Driver", "") != "bridge") return "";
  const auto options = network.find("Options");
  if (options == network.end() || !options->is_object()) return "";
  return options->value(std::string(kDockerBridgeOption), "");
}

std::string block_of(const json& network) {
  const json::json_pointer info("/IPAM/Config/0/IPRange");
  if (!network.contains(info) || !network[info].is_string()) return "";
  return network[info].get<std::string>();
}

Result<DockerFile, Failure> read_docker_file() {
  DockerFile out{
      .path = std::string(docker_files::kConfiguration),
      .arguments = docker_files::dockerd_arguments().value_or(std::vector<std::string>()),
      .text = {}};
  if (auto other = flag_value(out.arguments, "--config-file")) out.path = std::move(*other);
  const auto bytes = os::read_file(out.path, config::kSettingsFileMax);
  if (!bytes && bytes.error().code != Errc::not_found) return Failure::of(bytes.error(), out.path);
  auto parsed = config::JsonText::parse(bytes ? *bytes : "");
  if (!parsed) {
    return Failure{out.path + ", " + parsed.error().text +
                   "; Docker cannot read it either: fix it first"};
  }
  out.text = std::move(*parsed);
  return out;
}

}  // namespace weft::cli
