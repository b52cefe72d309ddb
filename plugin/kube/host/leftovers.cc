// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/leftovers.h"

#include <algorithm>
#include <filesystem>

#include "base/os/file.h"
#include "base/state_names.h"
#include "plugin/kube/host/cni_config.h"

namespace weft::kube {
namespace {

namespace fs = std::filesystem;

bool is_plugin(const std::string& name) {
  return name == "weave-net" || name == "weave-ipam" || name.starts_with("weave-plugin-");
}

std::vector<std::string> leftovers(const HostPaths& places) {
  std::vector<std::string> out{
      places.cni_conf_dir + "/" + std::string(kCniFile), places.db_prefix + "weft-kube.json",
      places.db_prefix + "weft-kube.passwords", places.db_prefix + "weft-kube.turn"};
  for (const std::string& name : os::names_in(places.cni_bin_dir)) {
    if (is_plugin(name)) out.push_back(places.cni_bin_dir + "/" + name);
  }
  const std::string folder = fs::path(places.db_prefix).parent_path().string();
  const auto names = os::names_in(folder);
  const bool weaves = std::any_of(names.begin(), names.end(), [](const std::string& name) {
    return name.ends_with("data.db");
  });
  if (!weaves) out.push_back(places.db_prefix + "weft.moved");
  for (const char* name : {"npc.sock", "npc.lock", "npc.state", "weaver.sock", "trust.sock"})
    out.push_back(folder + "/" + name);
  const std::string prefix = fs::path(places.db_prefix).filename().string();
  for (const std::string& name : names) {
    // The first are those of a node whose addresses others took over.
    if (name.starts_with(prefix + "reclaimed-weft.db") || is_state_put_aside(name, prefix))
      out.push_back((fs::path(folder) / name).string());
  }
  for (const std::string& directory : earlier_clusters(places.db_prefix)) {
    for (const std::string& name : os::names_in(directory))
      out.push_back((fs::path(directory) / name).string());
    out.push_back(directory);
  }
  out.push_back(folder + "/cni");  // the plugin's unfinished work; empty by now
  return out;
}

}  // namespace

std::vector<std::string> earlier_clusters(const std::string& db_prefix) {
  const std::string stem = db_prefix + "weft-kube.earlier-cluster.";
  return {stem + "1", stem + "2", stem + "3"};
}

Result<std::vector<std::string>> remove_leftovers(const HostPaths& paths) {
  std::vector<std::string> removed;
  for (const std::string& path : leftovers(paths)) {
    std::error_code failed;
    if (fs::remove(path, failed)) removed.push_back(path);
    if (failed) {
      return Error{Errc::system, failed.value(), "cannot remove one of Weft's files from the node"};
    }
  }
  return removed;
}

}  // namespace weft::kube
