// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/cni_config.h"

#include <algorithm>
#include <array>

#include <sys/stat.h>
#include <unistd.h>

#include "base/json/parse.h"
#include "base/os/file.h"

namespace weft::kube {
namespace {

using Json = nlohmann::ordered_json;  // people read the file

// Runtimes pass these on only if the configuration declares them.
constexpr std::array kCapabilities{"mac", "ips", "dns"};
// With this capability runtimes pass on the pods' annotations.
constexpr const char* kAnnotations = "io.kubernetes.cri.pod-annotations";
// The newest version that libcni 0.8 and plugins 0.8 and 0.9 read, which nodes of Kubernetes 1.20
// to 1.23 have; nothing in the file needs a newer one.
constexpr const char* kVersion = "0.4.0";
constexpr mode_t kFileMode = 0644;
constexpr mode_t kFolderMode = 0755;

bool read_by_runtimes(const std::string& name) {
  return name.ends_with(".conf") || name.ends_with(".conflist") || name.ends_with(".json");
}

}  // namespace

std::string cni_config_text(const CniConfigOptions& options, bool offer_1_1) {
  Json net = {{"type", "weave-net"}, {"hairpinMode", options.hairpin}};
  if (!options.anti_spoofing) net["antiSpoofing"] = false;
  for (const char* capability : kCapabilities)
    net["capabilities"][capability] = true;
  if (options.opt_out_by_annotation) net["capabilities"][kAnnotations] = true;
  if (!options.daemon_address.empty()) net["weaveHttpAddr"] = options.daemon_address;
  if (!options.policy_socket.empty()) net["policySocket"] = options.policy_socket;
  const Json portmap = {
      {"type", "portmap"}, {"capabilities", {{"portMappings", true}}}, {"snat", true}};
  Json plugins = Json::array({net, portmap});
  const Json chain = parse_json<Json>(options.chain);
  if (chain.is_array()) plugins.insert(plugins.end(), chain.begin(), chain.end());
  Json list = {{"cniVersion", kVersion}, {"name", "weave"}, {"plugins", plugins}};
  if (offer_1_1) list["cniVersions"] = Json::array({kVersion, "1.1.0"});
  return list.dump(2) + "\n";
}

std::vector<std::string> sorted_before_ours(const std::vector<std::string>& names) {
  std::vector<std::string> out;
  std::copy_if(names.begin(), names.end(), std::back_inserter(out),
               [](const std::string& name) { return read_by_runtimes(name) && name < kCniFile; });
  return out;
}

Result<CniConfig::Report> CniConfig::ensure(bool offer_1_1) {
  const std::string& text = offer_1_1 ? text_1_1_ : text_;
  Report report;
  auto there = os::read_file(path(), kCniFileMax, os::Pipe::skip);
  const bool right = there && *there == text;
  if (!right) {
    ::mkdir(folder_.c_str(), kFolderMode);
    if (auto written = os::replace_file(path(), text, {.mode = kFileMode}); !written)
      return written.error();
    const bool ours = there && (*there == text_ || *there == text_1_1_);
    report.outcome = seen_ && !ours ? Report::Outcome::mended : Report::Outcome::written;
  }
  seen_ = true;
  ::unlink((folder_ + "/" + std::string(kCniFileOfOld)).c_str());
  report.before_ours = sorted_before_ours(os::names_in(folder_));
  return report;
}

}  // namespace weft::kube
