// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_host.h"

#include <chrono>
#include <filesystem>
#include <utility>

#include <sys/sysinfo.h>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/client/docker_files.h"
#include "router/config/settings.h"

namespace weft::daemon {
namespace {

constexpr const char* kDockerPidFile = "/run/docker.pid";

std::string small_file(std::string_view path) {
  return os::text_or_empty(std::string(path), config::kSettingsFileMax);
}

bool dockerd_runs() {
  if (os::has_root_helper()) return os::ask_root(os::RootRequest::find_dockerd).code == 0;
  return docker_files::dockerd_arguments().has_value();
}

bool path_exists(const char* path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

// Only within this boot, because a clock that is wrong at first makes Docker seem older than files.
bool was_written_after(std::string_view path, std::filesystem::file_time_type start) {
  std::error_code error;
  const auto written = std::filesystem::last_write_time(path, error);
  struct sysinfo system {};
  if (error || ::sysinfo(&system) != 0) return false;
  const auto now = std::filesystem::file_time_type::clock::now();
  return start < written && written <= now && now - written < std::chrono::seconds(system.uptime);
}

// Only the first `weave setup docker` writes the plugin's file.
bool predates_setup(std::filesystem::file_time_type start) {
  return was_written_after(docker_files::kPluginSpecs[0], start) &&
         was_written_after(docker_files::kConfiguration, start);
}

}  // namespace

DockerSettings parse_docker_settings(std::string_view text, std::string_view bridge) {
  const auto file = parse_json(text);
  if (!file.is_object()) return {};
  const auto texts = [&file](const char* key) {
    std::vector<std::string> out;
    const auto list = file.find(key);
    if (list == file.end()) return out;
    for (const nlohmann::json& one : *list)
      if (one.is_string()) out.push_back(one.get<std::string>());
    return out;
  };
  const std::vector<std::string> named = texts("bridge");
  return {.dns = texts("dns"),
          .search = texts("dns-search"),
          .options = texts("dns-opts"),
          .default_bridge = named.size() == 1 && named.front() == bridge,
          .direct_routing = file.value("allow-direct-routing", nlohmann::json()) == true ||
                            file.value("iptables", nlohmann::json()) == false};
}

DockerSettings read_docker_settings(std::string_view bridge) {
  return parse_docker_settings(docker_settings_text(), bridge);
}

std::string docker_settings_text() {
  const std::string text = small_file(docker_files::kConfiguration);
  if (text.empty() && os::has_root_helper())
    return join(os::ask_root(os::RootRequest::read_docker_settings).texts, "");
  const auto file = parse_json(text);
  nlohmann::json out;
  for (const char* key : {"bridge", "dns", "dns-search", "dns-opts"}) {
    if (file.contains(key) && (file[key].is_string() || file[key].is_array())) out[key] = file[key];
  }
  for (const char* key : {"allow-direct-routing", "iptables"}) {
    if (file.contains(key) && file[key].is_boolean()) out[key] = file[key];
  }
  return dump_json(out);
}

bool docker_is_set_up(const std::string& plugin_socket) {
  return small_file(docker_files::kPluginSpecs[0]) == docker_files::plugin_spec(plugin_socket);
}

DockerProcess::DockerProcess(const std::string& api)
    : usual_socket_(api == "/var/run/docker.sock" || api == "/run/docker.sock") {}

bool DockerProcess::is_stopped() {
  if (!usual_socket_) return false;
  if (path_exists(kDockerPidFile)) {
    wrote_pid_file_ = true;
    return false;
  }
  // Some packages keep that file elsewhere.
  return wrote_pid_file_ || (path_exists("/run/systemd/system") && !dockerd_runs());
}

std::optional<std::filesystem::file_time_type> DockerProcess::start_time() const {
  if (!usual_socket_) return std::nullopt;
  std::error_code error;
  const auto started = std::filesystem::last_write_time(kDockerPidFile, error);
  return error ? std::nullopt : std::optional(started);
}

void DockerProcess::note(const DockerSettings& settings) {
  const auto started = start_time();
  if (std::exchange(started_, started) == started) return;
  at_start_ = started && predates_setup(*started) ? DockerSettings() : settings;
}

std::optional<DockerSettings> DockerProcess::applied_settings() const {
  if (!started_ || start_time() != started_) return std::nullopt;
  return at_start_;
}

}  // namespace weft::daemon
