// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/options.h"

#include <algorithm>
#include <array>

#include "base/os/file.h"
#include "base/version.h"
#include "plugin/kube/core/service_range.h"

namespace weft::kube {
namespace {

constexpr int kUsageError = 2;
constexpr std::string_view kStatusDefault = "0.0.0.0:6785";
constexpr std::string_view kStandbyDefault = "127.0.0.1:6786";
constexpr std::size_t kNameSpaceMax = 1024;
constexpr const char* kHelp =
    R"(weave-kube runs weaver on a Kubernetes node. It finds peers among the cluster's nodes,
chooses which of them seed the address ring, reclaims the addresses of deleted nodes, and installs
the CNI plugin. It is the entry point of the DaemonSet's container, and reads Weave's environment
variables. Arguments that are not listed here are passed to weaver (see weaver --help).

Usage: weave-kube [OPTIONS] [WEAVER-OPTIONS] [PEER...]

Options:
  --server URL        API server, as https://HOST[:PORT] (default: KUBERNETES_SERVICE_HOST and
                      _PORT); http:// is unencrypted
  --token-file FILE   Bearer token, read for each request (default: the service account's)
  --ca-file FILE      CA certificates that verify the API server (default: the service account's)
  --namespace NAME    Namespace of the ConfigMap, Lease and Secret (default: POD_NAMESPACE, then
                      the service account's, then kube-system)
  --weaver FILE       Path of the daemon (default: in this program's directory)
  --plugin FILE       Path of the CNI plugin weave-net (default: in this program's directory)
  --standby           Serve this node only while its weave-net pod is being replaced
  --check-config      Exit with status 0 if this pod could serve the node; change nothing. A new
                      standby also waits until the node's weave-net pod is up to date and runs
  --uninstall         Wait for weaver to exit, then remove Weft from the node
  --stay              With --uninstall: keep running afterward until stopped
  --help, --version

Environment:
  WEFT_KUBE_STATUS_ADDR  Address for /healthz, /readyz, /status and /metrics, or none
                         (default: 0.0.0.0:6785; for a standby, 127.0.0.1:6786)
  WEFT_PASSWORD_SECRET   Secret that holds the password if WEAVE_PASSWORD is empty. A random
                         password is stored there if it has none (default: no Secret, so no
                         encryption without a password)
  WEFT_PASSWORD_FILE     File where the kubelet mounts that Secret. Unless empty, it overrides
                         WEAVE_PASSWORD, and FILE-old overrides WEAVE_PASSWORD_OLD. Changes apply
                         while weaver runs; the previous password is accepted for another hour
  WEFT_DOOR              Join policy of an encrypted mesh for hosts outside the cluster: weave
                         (any with the password; the default), secret (password and host key)
                         or invited (none)
  POD_NAMESPACE, POD_NAME, POD_UID  Identify this pod in Events

Example:
  HOSTNAME=node1 weave-kube --server https://10.0.0.1:6443 --ca-file ca.crt --token-file token
)";

struct Raw {
  std::string server, token_file, ca_file, name_space, weaver, plugin;
  bool help = false, version = false, standby = false, uninstall = false, stay = false;
  bool check_config = false;
  std::vector<std::string> rest;
};

Result<Raw, Failure> take_own(const std::vector<std::string>& arguments) {
  Raw raw;
  const std::array<std::pair<std::string_view, std::string*>, 6> valued{
      std::pair{std::string_view("--server"), &raw.server},
      {"--token-file", &raw.token_file},
      {"--ca-file", &raw.ca_file},
      {"--namespace", &raw.name_space},
      {"--weaver", &raw.weaver},
      {"--plugin", &raw.plugin}};
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    const std::string_view name = std::string_view(argument).substr(0, argument.find('='));
    const auto known = std::find_if(valued.begin(), valued.end(),
                                    [&](const auto& option) { return option.first == name; });
    if (argument == "--help" || argument == "-h") {
      raw.help = true;
    } else if (argument == "--version") {
      raw.version = true;
    } else if (argument == "--standby") {
      raw.standby = true;
    } else if (argument == "--uninstall") {
      raw.uninstall = true;
    } else if (argument == "--check-config") {
      raw.check_config = true;
    } else if (argument == "--stay") {
      raw.stay = true;
    } else if (known == valued.end()) {
      raw.rest.push_back(argument);
    } else if (name.size() < argument.size()) {
      *known->second = argument.substr(name.size() + 1);
    } else if (i + 1 < arguments.size()) {
      *known->second = arguments[++i];
    } else {
      return Failure{std::string(name) + " needs a value"};
    }
  }
  return raw;
}

std::string take(LaunchVariables& variables, const std::string& name) {
  auto node = variables.extract(name);
  return node.empty() ? std::string() : node.mapped();
}

std::string name_space_of(const Raw& raw, const std::string& pod_name_space) {
  if (!raw.name_space.empty()) return raw.name_space;
  if (!pod_name_space.empty()) return pod_name_space;
  auto text = os::read_file(std::string(kServiceAccountFolder) + "/namespace", kNameSpaceMax,
                            os::Pipe::skip);
  return text && !text->empty() ? *text : "kube-system";
}

LogLevel log_level_of(const LaunchSettings& launch) {
  const auto says = [&](std::string_view level) {
    return std::find(launch.weaver_args.begin(), launch.weaver_args.end(),
                     "--log-level=" + std::string(level)) != launch.weaver_args.end();
  };
  if (says("debug")) return LogLevel::debug;
  if (says("warning")) return LogLevel::warning;
  return says("error") ? LogLevel::error : LogLevel::info;
}

EarlyExit fault(const std::string& text) {
  return {.code = kUsageError, .text = "weave-kube: " + text + "\n"};
}

Result<void, EarlyExit> set_addresses(AgentOptions& out, std::string status) {
  auto daemon = io::HttpAddress::parse(out.launch.http_addr);
  if (!daemon) {
    return fault("WEAVE_HTTP_ADDR '" + out.launch.http_addr + "': " + to_string(daemon.error()));
  }
  out.daemon = *daemon;
  if (status.empty()) status = out.role == Role::standby ? kStandbyDefault : kStatusDefault;
  if (status == "none") return {};
  auto at = io::HttpAddress::parse(status);
  if (!at) return fault("WEFT_KUBE_STATUS_ADDR '" + status + "': " + to_string(at.error()));
  out.status = *at;
  return {};
}

void set_places(AgentOptions& out, const Raw& raw, const std::string& own_folder) {
  const std::string& root = out.launch.host_root;
  const std::string host = root == "/" ? "" : root;
  out.weaver = raw.weaver.empty() ? own_folder + "/weaver" : raw.weaver;
  out.plugin = raw.plugin.empty() ? own_folder + "/weave-net" : raw.plugin;
  out.cni_conf_dir = host + "/etc/cni/net.d";
  out.cni_bin_dir = out.launch.cni_bin_dir.empty() ? host + "/opt/cni/bin" : out.launch.cni_bin_dir;
  if (!out.launch.expose_ip.empty()) out.expose = Cidr::parse(out.launch.expose_ip);
  out.log_level = log_level_of(out.launch);
}

UninstallOptions uninstall_options(const AgentOptions& agent, const Raw& raw,
                                   const std::string& own_folder) {
  return {.places = {.cni_conf_dir = agent.cni_conf_dir,
                     .cni_bin_dir = agent.cni_bin_dir,
                     .db_prefix = agent.launch.db_prefix},
          .weave = own_folder + "/weave",
          .daemon = agent.launch.http_addr,
          .stay = raw.stay};
}

}  // namespace

std::string usage() {
  return kHelp;
}

Result<Command, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                         const LaunchVariables& variables,
                                         const std::string& own_folder) {
  auto taken = take_own(arguments);
  if (!taken) return fault(taken.error().text);
  const Raw& raw = *taken;
  if (raw.stay && !raw.uninstall) return fault("--stay requires --uninstall");
  if (raw.standby && raw.uninstall)
    return fault("--standby and --uninstall cannot be used together");
  if (raw.help) return EarlyExit{.code = 0, .text = usage()};
  if (raw.version) return EarlyExit{.code = 0, .text = "weave-kube " + version() + "\n"};
  LaunchVariables left = variables;
  AgentOptions out;
  const auto service = api_service_address(take(left, "KUBERNETES_PORT"));
  out.ipv6_services = service && !service->is_ipv4();
  out.check_config = raw.check_config;
  if (raw.standby) out.role = Role::standby;
  const std::string status = take(left, "WEFT_KUBE_STATUS_ADDR");
  out.password_secret = take(left, "WEFT_PASSWORD_SECRET");
  out.password_file = take(left, "WEFT_PASSWORD_FILE");
  if (const std::string join_policy = take(left, "WEFT_DOOR"); !join_policy.empty())
    out.join_policy = join_policy;
  if (out.join_policy != "weave" && out.join_policy != "secret" && out.join_policy != "invited") {
    return fault("WEFT_DOOR=" + out.join_policy + ": must be weave, secret or invited");
  }
  out.pod_name = take(left, "POD_NAME");
  out.pod_uid = take(left, "POD_UID");
  out.name_space = name_space_of(raw, take(left, "POD_NAMESPACE"));
  auto launch = read_launch_environment(left, raw.rest);
  if (!launch) return fault(launch.error().text);
  out.launch = std::move(*launch);
  out.service_overlap = service_overlap(service, out.launch.mapping, out.launch.range);
  set_places(out, raw, own_folder);
  if (raw.uninstall) return uninstall_options(out, raw, own_folder);
  auto cluster =
      find_cluster({.server = raw.server, .token_file = raw.token_file, .ca_file = raw.ca_file},
                   [&](const std::string& name) {
                     const auto at = variables.find(name);
                     return at == variables.end() ? std::string() : at->second;
                   });
  if (!cluster) return fault(cluster.error().text);
  out.cluster = *cluster;
  if (auto set = set_addresses(out, status); !set) return set.error();
  return out;
}

}  // namespace weft::kube
