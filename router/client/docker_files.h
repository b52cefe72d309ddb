// SPDX-License-Identifier: Apache-2.0
// Where `weave setup docker` and weaver find Docker's settings on this host.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weft::docker_files {

inline constexpr std::string_view kConfiguration = "/etc/docker/daemon.json";
// What Weave's plugin was called. Docker would look for it for 15 seconds.
inline constexpr const char* kPluginSpecs[]{"/etc/docker/plugins/weavemesh.spec",
                                            "/etc/docker/plugins/weave.spec"};

inline std::string plugin_spec(const std::string& socket) {
  return "unix://" + socket + "\n";
}

// What a dockerd of this host, not one in a container, was started with; nothing: none runs.
std::optional<std::vector<std::string>> dockerd_arguments();

// The "dns-opts" that give containers the host's present resolver options, and no later ones.
// Docker ignores an empty list, so that becomes an option with its default value.
inline std::vector<std::string> pinned_options(const std::vector<std::string>& host) {
  return host.empty() ? std::vector<std::string>{"attempts:2"} : host;
}

}  // namespace weft::docker_files
