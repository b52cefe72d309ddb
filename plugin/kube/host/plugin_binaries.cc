// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/plugin_binaries.h"

#include <algorithm>
#include <array>
#include <string_view>

#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/json/parse.h"
#include "base/text.h"
#include "plugin/kube/files/files.h"
#include "router/host/process/child.h"

namespace weft::kube {
namespace {

constexpr mode_t kProgramMode = 0755;
constexpr std::array<std::string_view, 2> kNames{"weave-net", "weave-ipam"};
constexpr const char* kAskVersion = "CNI_COMMAND=VERSION";
constexpr std::size_t kSaidMax = 300;  // of what a plugin that fails prints

// By its mode alone: access() denies it on a file system that is mounted noexec, where installing
// it again would not help.
bool executable(const std::string& path) {
  constexpr mode_t kAnyExecutes = S_IXUSR | S_IXGRP | S_IXOTH;
  struct stat found {};
  return ::stat(path.c_str(), &found) == 0 && S_ISREG(found.st_mode) &&
         (found.st_mode & kAnyExecutes) != 0;
}

bool mounted_noexec(const std::string& folder) {
  struct statvfs found {};
  return ::statvfs(folder.c_str(), &found) == 0 && (found.f_flag & ST_NOEXEC) != 0;
}

// A link may lead to a part of the host that the pod does not see.
bool provided(const std::string& path) {
  return executable(path) || !link_target(path).empty();
}

Result<> lend_standard_plugins(const PluginBinaries& binaries, InstallReport& report) {
  for (const char* name : {"loopback", "portmap"}) {
    const std::string there = binaries.folder + "/" + name;
    const std::string ours = binaries.standard_dir + "/" + name;
    if (provided(there) || !executable(ours)) continue;
    if (auto installed = install_file(ours, there, kProgramMode); !installed) return installed;
    report.changed.emplace_back(name);
  }
  return {};
}

Result<process::ChildEnd> ask_version(const std::string& program) {
  return process::run_child({.program = program,
                             .arguments = {},
                             .environment = std::vector<std::string>{kAskVersion},
                             .input = "",
                             .timeout = std::chrono::seconds(5)});
}

// An entry without a type has the empty name, which no program has.
std::vector<std::string> chained_plugins(const std::string& chain) {
  std::vector<std::string> out{"portmap"};
  const nlohmann::json plugins = parse_json(chain);
  if (!plugins.is_array()) return out;
  for (const nlohmann::json& plugin : plugins) {
    const bool named = plugin.contains("type") && plugin["type"].is_string();
    out.push_back(named ? plugin["type"].get<std::string>() : "");
  }
  return out;
}

}  // namespace

std::vector<std::string> missing_plugins(const std::string& folder, const std::string& chain) {
  std::vector<std::string> out = chained_plugins(chain);
  out.emplace_back("loopback");  // containerd runs it for every pod
  std::erase_if(out, [&](const std::string& name) { return provided(folder + "/" + name); });
  out.insert(out.end(), kNames.begin(), kNames.end());
  std::erase_if(out, [&](const std::string& name) { return executable(folder + "/" + name); });
  return out;
}

bool chain_supports(const std::string& version, const std::string& folder,
                    const std::string& chain) {
  using nlohmann::json;
  return std::ranges::all_of(chained_plugins(chain), [&](const std::string& type) {
    if (type.find('/') != std::string::npos) return false;
    const auto end = ask_version(folder + "/" + type);
    const json said = parse_json(end ? end->out : "");
    if (!said.contains("supportedVersions")) return false;
    const json& versions = said["supportedVersions"];
    return std::find(versions.begin(), versions.end(), json(version)) != versions.end();
  });
}

Result<InstallReport> install_plugin(const PluginBinaries& binaries) {
  InstallReport report;
  ::mkdir(binaries.folder.c_str(), kProgramMode);
  const std::string name = "weave-plugin-" + binaries.version;
  const std::string program = binaries.folder + "/" + name;
  if (!same_content(binaries.source, program) || !executable(program)) {
    if (auto done = install_file(binaries.source, program, kProgramMode); !done) {
      return done.error();
    }
    report.changed.push_back(name);
  }
  for (const std::string_view link : kNames) {
    const std::string path = binaries.folder + "/" + std::string(link);
    if (link_target(path) == name) continue;
    if (auto done = replace_link(path, name); !done) return done.error();
    report.changed.emplace_back(link);
  }
  if (auto lent = lend_standard_plugins(binaries, report); !lent) return lent.error();
  return report;
}

std::string why_plugin_fails(const std::string& folder) {
  const auto end = ask_version(folder + "/" + std::string(kNames[0]));
  if (end && end->exit_code == 0) return "";
  const std::string what = "the plugin in " + folder + " does not run, so no pod can start: ";
  if (mounted_noexec(folder)) {
    return what + "the directory is mounted noexec; mount it without that option";
  }
  if (!end) return what + to_string(end.error());
  const std::string said(trim(end->err.empty() ? end->out : end->err));
  return what + "exit code " + std::to_string(end->exit_code) + (said.empty() ? "" : ", ") +
         said.substr(0, kSaidMax);
}

}  // namespace weft::kube
