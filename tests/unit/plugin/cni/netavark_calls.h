// SPDX-License-Identifier: Apache-2.0
// What podman 5.4.2 has netavark write on the stdin of a driver, as recorded, and runs of ours.
#pragma once

#include "fake_daemon.h"

namespace weft::cni {

inline constexpr const char* kRecordedNetwork =
    R"({"name":"mesh","id":"1685cff353aa4128ffe32ee2c409362c5c903b6f542152add4e6c219b299551d",)"
    R"("driver":"weave","created":"0001-01-01T00:00:00Z","subnets":[{"subnet":"10.32.0.0/12"}],)"
    R"("ipv6_enabled":false,"internal":false,"dns_enabled":true})";

inline constexpr const char* kRecordedContainer =
    R"({"container_id":"342d14a134ad0a766f6923e072aca7436f40b42a8a6fe14840713d0f181df0b5",)"
    R"("container_name":"p1","port_mappings":null,"network":{"dns_enabled":true,"driver":"weave",)"
    R"("id":"1685cff353aa4128ffe32ee2c409362c5c903b6f542152add4e6c219b299551d","internal":false,)"
    R"("ipv6_enabled":false,"name":"mesh","network_interface":null,"options":null,)"
    R"("ipam_options":{"driver":"weave"},"subnets":[{"gateway":"10.32.0.1","lease_range":null,)"
    R"("subnet":"10.32.0.0/12"}],"routes":null,"network_dns_servers":null},"network_options":)"
    R"({"aliases":["al","342d14a134ad","foo"],"interface_name":"eth0","static_ips":null,)"
    R"("static_mac":null,"options":null}})";

inline constexpr const char* kRecordedPort =
    R"([{"container_port":80,"host_ip":"","host_port":8080,"protocol":"tcp","range":1}])";

// The recorded text with other values, as JSON, at these places ("/network/internal").
inline std::string changed(const char* recorded,
                           const std::map<std::string, std::string>& changes) {
  auto json = nlohmann::json::parse(recorded);
  for (const auto& [place, value] : changes)
    json[nlohmann::json::json_pointer(place)] = nlohmann::json::parse(value);
  return json.dump();
}

inline Reply run_driver(const Bench& bench, std::vector<std::string> arguments,
                        const std::string& input) {
  const auto lookup = [&](std::string_view name) -> std::optional<std::string> {
    const auto at = bench.variables.find(std::string(name));
    return at == bench.variables.end() ? std::nullopt : std::optional(at->second);
  };
  return run_plugin({.role = Role::netavark,
                     .arguments = std::move(arguments),
                     .variable = lookup,
                     .config_text = input,
                     .timeouts = bench.timeouts});
}

// Netavark takes no other key, and podman shows the text.
inline std::string error_of(const Reply& reply) {
  CHECK(reply.exit_code == 1);
  const auto json = parse_reply(reply);
  CHECK(json.size() == 1);
  return json.value("error", "");
}

}  // namespace weft::cni
