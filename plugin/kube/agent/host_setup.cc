// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/host_setup.h"

#include <filesystem>

#include "base/text.h"
#include "base/version.h"
#include "plugin/kube/host/bridge_filter.h"
#include "plugin/kube/host/ip_forward.h"
#include "plugin/kube/host/kernel_options.h"
#include "plugin/kube/host/plugin_binaries.h"
#include "plugin/kube/host/stale_policies.h"

namespace weft::kube {
namespace {

using Source = Problem::Source;

// Period of all checks, and of the one for missing programs and after a failure.
constexpr Duration kSetupPeriod = std::chrono::minutes(5);
constexpr Duration kSetupRetry = std::chrono::seconds(10);
constexpr const char* kStandardPlugins = "/usr/lib/cni";
constexpr const char* kIpv6Services =
    "their primary family is IPv6, but pods are IPv4-only, so pods cannot reach cluster DNS or the "
    "API server. List an IPv4 range first in --service-cluster-ip-range, or set IPALLOC_RANGE6";
constexpr const char* kIpv4Services =
    "their primary family is IPv4, but pods are IPv6-only, so pods cannot reach cluster DNS or the "
    "API server. List an IPv6 range first in --service-cluster-ip-range, or unset IPALLOC_FAMILIES";

}  // namespace

HostSetup::HostSetup(io::EventLoop& loop, const AgentOptions& options, Handlers handlers)
    : loop_(loop),
      options_(options),
      handlers_(std::move(handlers)),
      timer_(loop, [this] { on_timer(); }) {
  findings_.update(Source::plugin, "the plugin is not installed");
}

void HostSetup::run() {
  check_kernel();
  install();
  if (unenforced_) remove_policies();
  run_at_ = loop_.now() + kSetupPeriod;
  timer_.arm(loop_.now() + kSetupRetry);
}

void HostSetup::on_timer() {
  timer_.arm(loop_.now() + kSetupRetry);
  if (loop_.now() >= run_at_ || !obstacle().empty() ||
      missing_text() != findings_.of(Source::portmap))
    run();
}

std::string HostSetup::missing_text() const {
  if (options_.launch.init_container) return "";
  const auto missing = missing_plugins(options_.cni_bin_dir, options_.launch.cni_chain);
  if (missing.empty()) return "";
  return "there is no " + join(missing, " or ") + " plugin in " + options_.cni_bin_dir +
         ": no pod can start; install the CNI project's plugins there, or correct cni.chain or "
         "paths.cniBin";
}

void HostSetup::on_unenforced() {
  unenforced_ = true;
  remove_policies();
}

// Repeated, since the pod that takes our place in a hand-over may have a weave-npc until later.
void HostSetup::remove_policies() {
  const auto directory = std::filesystem::path(options_.launch.db_prefix).parent_path();
  const auto removed = remove_stale_policies(directory.string());
  if (!removed) {
    handlers_.log(
        line(LogLevel::warning, "policy",
             "cannot remove weave-npc's leftover nftables rules: " + to_string(removed.error())));
  } else if (*removed) {
    handlers_.log(line(LogLevel::info, "policy",
                       "removed the rules that weave-npc left: nothing enforces NetworkPolicy"));
  }
}

void HostSetup::install() {
  auto report = options_.launch.init_container ? Result<InstallReport>(InstallReport{})
                                               : install_plugin({.source = options_.plugin,
                                                                 .folder = options_.cni_bin_dir,
                                                                 .version = version(),
                                                                 .standard_dir = kStandardPlugins});
  if (!report) {
    const bool news = findings_.update(Source::plugin, "the plugin cannot be installed in " +
                                                           options_.cni_bin_dir + ": " +
                                                           to_string(report.error()));
    if (news) handlers_.note(LogLevel::error, {true, "PluginNotInstalled", obstacle()});
    return;
  }
  // What somebody else installs may lie where we do not see it.
  if (findings_.update(Source::plugin, options_.launch.init_container
                                           ? ""
                                           : why_plugin_fails(options_.cni_bin_dir))) {
    handlers_.note(LogLevel::error, {true, "PluginDoesNotRun", obstacle()});
  }
  chain_has_cni_1_1_ = chain_supports("1.1.0", options_.cni_bin_dir, options_.launch.cni_chain);
  if (!report->changed.empty()) {
    handlers_.log(
        line(LogLevel::info, "cni",
             "installed in " + options_.cni_bin_dir + ": " + join(report->changed, ", ")));
  }
  findings_.update(Source::portmap, missing_text());
  if (!findings_.of(Source::portmap).empty()) {
    handlers_.note(LogLevel::error, {true, "PortmapMissing", findings_.of(Source::portmap)});
  }
}

void HostSetup::check_kernel() {
  const auto look = [this](Source source, std::string now, const char* reason) {
    if (!findings_.update(source, std::move(now))) return;
    handlers_.note(LogLevel::warning, {true, reason, findings_.of(source)});
  };
  if (!has_kernel_options_) {
    const auto missing = missing_kernel_option(needed_kernel_options(
        options_.launch.anti_spoofing != AntiSpoofing::off, options_.launch.expect_npc));
    if (!missing) {
      handlers_.log(line(LogLevel::info, "node",
                         "the kernel's options were not checked: " + to_string(missing.error())));
    }
    has_kernel_options_ = !missing || missing->empty();
    look(Source::kernel_options, missing ? *missing : "", "KernelOptionMissing");
  }
  const AddressMapping& pods = options_.launch.mapping;
  std::string unfiltered;
  for (const Family family : kFamilies) {
    if (!unfiltered.empty() || !pods.has(family)) continue;
    unfiltered = ensure_bridge_filter(this_kernel(family));
  }
  look(Source::bridge_filter, unfiltered, "BridgeFilterOff");
  // Of IPv6's forwarding weaver tells, since the fix depends on the host's routes.
  look(Source::ip_forward, pods.has(Family::ipv4) ? check_ip_forward("/proc/sys") : "",
       "IpForwardOff");
  const bool ipv6 = options_.ipv6_services;
  const char* unreachable = ipv6 ? kIpv6Services : kIpv4Services;
  look(Source::services,
       pods.has(ipv6 ? Family::ipv6 : Family::ipv4) ? options_.service_overlap : unreachable,
       "ServicesUnreachable");
}

}  // namespace weft::kube
