// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/docker_config.h"

#include <algorithm>
#include <array>
#include <optional>

#include "base/text.h"
#include "router/cli/setup/docker_info.h"

namespace weft::cli {

namespace {

using nlohmann::json;

// From this minor version of its API on, Docker drops what others route to containers, unless it is
// told otherwise; older ones may refuse that option.
constexpr std::uint64_t kGatewayModeApi = 48;

bool is_list_of_texts(const json& value) {
  return value.is_array() &&
         std::all_of(value.begin(), value.end(), [](const json& one) { return one.is_string(); });
}

// The flag of dockerd that has this key's setting; empty: there is none.
std::string flag_for(const std::string& key, const std::vector<std::string>& arguments) {
  for (const std::string& word : arguments) {
    std::string flag = word.substr(0, word.find('='));
    if (flag == "--" + key || (key == "bridge" && flag == "-b")) return flag;
  }
  return "";
}

Failure in_both(const std::string& key, const std::string& flag) {
  return Failure{"dockerd runs with " + flag + ", and will not start if \"" + key +
                 "\" is also in its configuration file: move that setting from its command line "
                 "into the file"};
}

using Texts = std::vector<std::string>;

// The list under `key` without `others`; nothing if it is not a list of texts.
std::optional<Texts> list_without(const json& config, const char* key, const Texts& others) {
  const auto known = config.find(key);
  if (known == config.end()) return Texts();
  if (!is_list_of_texts(*known)) return std::nullopt;
  auto out = known->get<Texts>();
  std::erase_if(out, [&](const std::string& one) { return std::ranges::count(others, one) != 0; });
  return out;
}

void set_list(config::JsonText& config, const char* key, const Texts& list) {
  if (list_without(config.values(), key, {}) == list) return;
  if (list.empty()) return config.remove(key);
  config.set(key, list);
}

}  // namespace

Result<void, Failure> add_dns(config::JsonText& config, const DnsRequest& request, DockerDns& added,
                              const std::vector<std::string>& arguments) {
  if (const std::string flag = flag_for("dns", arguments); !flag.empty())
    return in_both("dns", flag);
  Texts ours = added.servers;
  ours.push_back(request.servers.front());
  auto servers = list_without(config.values(), "dns", ours);
  if (!servers) return Failure{R"("dns" is not a list of addresses: write ["192.0.2.1"])"};
  auto search = list_without(config.values(), "dns-search", added.search);
  if (!search) return Failure{R"("dns-search" is not a list of domains: write ["example.com"])"};
  DockerDns now{.servers = servers->empty() ? request.servers : Texts{request.servers.front()},
                .search = {},
                .options = {}};
  auto options = list_without(config.values(), "dns-opts", {});
  if (!options) return Failure{R"("dns-opts" is not a list of options: write ["rotate"])"};
  if (*options == added.options) options->clear();
  // Docker's own options replace the host's.
  const Texts& own_options = flag_for("dns-opt", arguments).empty() ? *options : arguments;
  const bool ndots = sets_ndots(own_options.empty() ? request.host.options : own_options);
  if (!request.domain.empty() && !ndots && own_options.empty()) {
    now.options = docker_files::pinned_options(request.host.options);
    options = now.options;
  }
  const Texts& effective = search->empty() ? request.host.domains : *search;
  if (!request.domain.empty() && ndots && std::ranges::count(effective, request.domain) == 0) {
    if (const std::string flag = flag_for("dns-search", arguments); !flag.empty()) {
      return in_both("dns-search", flag);
    }
    if (search->empty()) now.search = request.host.domains;
    now.search.push_back(request.domain);
  }
  servers->insert(servers->begin(), now.servers.begin(), now.servers.end());
  search->insert(search->end(), now.search.begin(), now.search.end());
  set_list(config, "dns", *servers);
  set_list(config, "dns-search", *search);
  set_list(config, "dns-opts", *options);
  added = std::move(now);
  return {};
}

Result<void, Failure> add_bridge(config::JsonText& config, const DefaultBridge& bridge,
                                 const std::vector<std::string>& arguments) {
  const json& now = config.values();
  if (has_bridge(now, bridge.name)) {
    if (!now.contains("mtu") && flag_for("mtu", arguments).empty()) config.set("mtu", bridge.mtu);
    return {};
  }
  // These apply to the default bridge, whichever it is.
  constexpr std::array kOfAnotherNetwork{
      "bip",        "bip6",         "bridge", "default-gateway", "default-gateway-v6",
      "fixed-cidr", "fixed-cidr-v6"};
  for (const char* key : kOfAnotherNetwork) {
    if (now.contains(key)) {
      return Failure{"\"" + std::string(key) +
                     "\" configures another default network: remove it first"};
    }
    if (const std::string flag = flag_for(key, arguments); !flag.empty()) return in_both(key, flag);
  }
  if (const std::string flag = flag_for("mtu", arguments); !flag.empty())
    return in_both("mtu", flag);
  const auto icc = now.find("icc");
  if ((icc != now.end() && *icc == false) || std::ranges::count(arguments, "--icc=false") != 0) {
    return Failure{
        "with \"icc\" set to false, Docker would drop all traffic between the mesh's "
        "containers: "
        "remove it first, or omit --default"};
  }
  const auto mtu = now.find("mtu");
  if (mtu != now.end() && (!mtu->is_number_integer() || *mtu > bridge.mtu)) {
    return Failure{"\"mtu\" exceeds the mesh's MTU of " + std::to_string(bridge.mtu) +
                   ": remove it first"};
  }
  config.set("bridge", bridge.name);
  config.set("fixed-cidr", bridge.block.text());
  if (mtu == now.end()) config.set("mtu", bridge.mtu);
  return {};
}

bool has_bridge(const json& config, const std::string& bridge) {
  const auto named = config.find("bridge");
  return named != config.end() && *named == bridge;
}

std::string fixed_block(const json& config, const std::string& bridge) {
  const auto block = config.find("fixed-cidr");
  const bool known = has_bridge(config, bridge) && block != config.end() && block->is_string();
  return known ? block->get<std::string>() : "";
}

bool drops_routed_packets(std::string_view api_version) {
  return parse_u64(api_version.substr(api_version.find('.') + 1)).value_or(0) >= kGatewayModeApi;
}

json network_request(const DockerNetwork& network, std::string_view api_version) {
  json options{{std::string(kDockerBridgeOption), network.bridge},
               {"com.docker.network.driver.mtu", std::to_string(network.mtu)}};
  const bool has_modes = drops_routed_packets(api_version);
  if (has_modes) options["com.docker.network.bridge.gateway_mode_ipv4"] = "nat-unprotected";
  json pools = json::array();
  pools.push_back(
      {{"Subnet", network.subnet}, {"IPRange", network.block}, {"Gateway", network.gateway}});
  json out{{"Name", kDockerNetwork}, {"CheckDuplicate", true}, {"Driver", "bridge"}};
  if (!network.subnet6.empty()) {
    out["EnableIPv6"] = true;
    pools.push_back(
        {{"Subnet", network.subnet6}, {"IPRange", network.block6}, {"Gateway", network.gateway6}});
    if (has_modes) options["com.docker.network.bridge.gateway_mode_ipv6"] = "nat-unprotected";
  }
  out["IPAM"] = {{"Driver", "default"}, {"Config", pools}};
  out["Options"] = options;
  return out;
}

void take_out(config::JsonText& config, const DockerDns& added, const std::string& bridge,
              int mtu) {
  if (const auto left = list_without(config.values(), "dns", added.servers))
    set_list(config, "dns", *left);
  if (const auto left = list_without(config.values(), "dns-search", added.search)) {
    set_list(config, "dns-search", *left);
  }
  if (list_without(config.values(), "dns-opts", {}) == added.options)
    set_list(config, "dns-opts", {});
  if (!has_bridge(config.values(), bridge)) return;
  for (const char* key : {"bridge", "fixed-cidr"})
    config.remove(key);
  const auto given = config.values().find("mtu");
  if (given != config.values().end() && *given == mtu) config.remove("mtu");
}

std::string bridge_unit(const DefaultBridge& bridge, Cidr address) {
  const std::string& name = bridge.name;
  return "# Made by `weave setup docker --default`; `weave setup docker --remove` takes it away.\n"
         "# Docker does not start without the bridge that its daemon.json names.\n"
         "[Service]\n"
         "ExecStartPre=-/bin/sh -c 'ip link show " +
         name + " >/dev/null 2>&1 || { ip link add " + name + " mtu " + std::to_string(bridge.mtu) +
         " type bridge && ip addr add " + address.text() + " dev " + name + " && ip link set " +
         name + " up; }'\n";
}

}  // namespace weft::cli
