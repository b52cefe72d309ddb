// SPDX-License-Identifier: Apache-2.0
// What this host's files and processes say about Docker, without asking it.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip.h"

namespace weft::daemon {

struct DockerSettings {
  std::vector<std::string> dns, search, options;  // "dns", "dns-search" and "dns-opts"
  bool default_bridge = false;                    // "bridge" is ours
  bool direct_routing = false;  // "allow-direct-routing" is on, or "iptables" is off
};

// Of the text of daemon.json. What cannot be read is empty: Docker does not start with it. Pure.
DockerSettings parse_docker_settings(std::string_view text, std::string_view bridge);
DockerSettings read_docker_settings(std::string_view bridge);
// Only the keys of daemon.json that these need: others may hold the password of a proxy.
std::string docker_settings_text();

// Whether `weave setup docker` has pointed Docker at this socket of ours, whatever the state says.
bool docker_is_set_up(const std::string& plugin_socket);

// With systemd's socket activation, a call to a stopped Docker would start it again.
class DockerProcess {
 public:
  explicit DockerProcess(const std::string& api);
  bool is_stopped();
  // Docker reads its DNS settings only when it starts. It is taken to have the first that are noted
  // after that, or none if it was started before it was set up.
  void note(const DockerSettings& settings);
  std::optional<DockerSettings> applied_settings() const;

 private:
  std::optional<std::filesystem::file_time_type> start_time() const;

  bool usual_socket_;
  bool wrote_pid_file_ = false;
  std::optional<std::filesystem::file_time_type> started_;
  DockerSettings at_start_;
};

}  // namespace weft::daemon
