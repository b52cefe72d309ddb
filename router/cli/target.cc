// SPDX-License-Identifier: Apache-2.0
#include "router/cli/target.h"

#include <filesystem>
#include <optional>

#include <sys/stat.h>

#include "base/text.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kNetnsDirectory = "/run/netns";
// Names are a courtesy, for which nobody waits long.
constexpr Duration kNamesTimeout = std::chrono::seconds(5);

std::optional<unsigned long> inode_of(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return std::nullopt;
  return info.st_ino;
}

std::string process_path(std::string_view pid) {
  return "/proc/" + std::string(pid) + "/ns/net";
}

// A namespace has the same owner by whatever name it was found.
std::optional<PodTarget> by_path(const std::string& path) {
  auto inode = inode_of(path);
  if (!inode) return std::nullopt;
  std::error_code error;
  for (fs::directory_iterator at(kNetnsDirectory, error), end; !error && at != end;
       at.increment(error)) {
    if (inode_of(at->path()) != inode) continue;
    const std::string name = at->path().filename();
    return PodTarget{path, name, name};
  }
  return PodTarget{path, "netns-" + std::to_string(*inode)};
}

// Engines give a container the beginning of its ID as host name, and its name a slash.
std::string name_of(std::string_view id, std::string_view name, std::string_view host_name) {
  if (!host_name.empty() && !id.starts_with(host_name)) return std::string(host_name);
  return std::string(name.substr(name.starts_with('/') ? 1 : 0));
}

// Asks one engine for "<id> <pid> <name> <host name>".
std::optional<PodTarget> by_engine(const std::string& engine, const std::string& name,
                                   Duration timeout) {
  auto program = process::find_program(process::path_folders(), engine);
  if (!program) return std::nullopt;
  const std::string format = "{{.Id}} {{.State.Pid}} {{.Name}} {{.Config.Hostname}}";
  auto end = process::run_child(
      {.program = *program,
       .arguments = {"inspect", "--type", "container", "--format", format, "--", name},
       .environment = {},
       .input = {},
       .timeout = timeout});
  if (!end || end->exit_code != 0) return std::nullopt;
  const std::string line(trim(end->out));
  const auto words = split(line, ' ');
  if (words.size() < 3 || parse_u64(words[1]).value_or(0) == 0) return std::nullopt;
  const std::string_view host_name = words.size() > 3 ? words[3] : std::string_view();
  return PodTarget{process_path(words[1]), std::string(words[0]),
                   name_of(words[0], words[2], host_name)};
}

}  // namespace

std::map<std::string, std::string> container_names() {
  std::map<std::string, std::string> out;
  for (const char* engine : {"podman", "docker"}) {
    auto program = process::find_program(process::path_folders(), engine);
    if (!program) continue;
    auto end =
        process::run_child({.program = *program,
                            .arguments = {"ps", "--no-trunc", "--format", "{{.ID}} {{.Names}}"},
                            .environment = {},
                            .input = {},
                            .timeout = kNamesTimeout});
    if (!end || end->exit_code != 0) continue;
    for (std::string_view line : split(end->out, '\n')) {
      const auto words = split(trim(line), ' ');
      if (words.size() == 2) out.emplace(words[0], words[1]);
    }
  }
  return out;
}

std::vector<PodTarget> compose_containers(const std::string& service, Duration engine_timeout) {
  std::vector<PodTarget> out;
  for (const char* engine : {"podman", "docker"}) {
    const auto program = process::find_program(process::path_folders(), engine);
    if (!program || !out.empty()) continue;
    const auto end = process::run_child(
        {.program = *program,
         .arguments = {"ps", "-q", "--filter", "label=com.docker.compose.service=" + service},
         .timeout = engine_timeout});
    if (!end || end->exit_code != 0) continue;
    for (const std::string_view id : split(trim(end->out), '\n')) {
      auto found = id.empty() ? std::nullopt : by_engine(engine, std::string(id), engine_timeout);
      if (found) out.push_back(std::move(*found));
    }
  }
  return out;
}

std::vector<std::string> owners_of(const PodTarget& target) {
  return {target.ident, target.ident + ":ethwe"};
}

Result<PodTarget, Failure> find_target(const std::string& text, Duration engine_timeout) {
  if (text.empty()) return Failure{"specify a container, a process ID or a network namespace"};
  if (text.find('/') != std::string::npos) {
    if (auto target = by_path(text)) return *target;
    return Failure{"there is no network namespace at " + text};
  }
  if (auto target = by_path(std::string(kNetnsDirectory) + "/" + text)) return *target;
  if (parse_u64(text)) {
    if (auto target = by_path(process_path(text))) return *target;
  }
  for (const char* engine : {"podman", "docker"}) {
    if (auto target = by_engine(engine, text, engine_timeout)) return *target;
  }
  return Failure{"\"" + text + "\" is not a network namespace under " +
                 std::string(kNetnsDirectory) +
                 ", a process ID, or a running Podman or Docker container"};
}

}  // namespace weft::cli
