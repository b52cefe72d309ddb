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

}  // namespace weft::docker_files
