// SPDX-License-Identifier: Apache-2.0
// weave-kube's own flags and variables; the core's launch environment passes all others to weaver.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/early_exit.h"
#include "base/log.h"
#include "base/result.h"
#include "plugin/kube/agent/uninstall.h"
#include "plugin/kube/client/cluster.h"
#include "plugin/kube/core/launch_environment.h"
#include "plugin/kube/core/leadership.h"
#include "router/io/http_address.h"

namespace weft::kube {

struct AgentOptions {
  Role role = Role::primary;
  bool check_config = false;  // only run the preflight check
  LaunchSettings launch;
  Cluster cluster;
  io::HttpAddress daemon;                 // weaver's API
  std::optional<io::HttpAddress> status;  // ours; none: not served
  std::optional<Cidr> expose;
  std::string name_space = "kube-system";  // of the ConfigMap, the Lease and the Secret
  std::string pod_name, pod_uid;           // ours, for Events; empty: not known
  std::string password_secret;             // holds the password if none is given
  std::string password_file;               // its content overrides the password that is given
  std::string join_policy = "weave";       // who may enter the mesh beside the nodes
  std::string weaver, plugin;              // programs
  std::string cni_conf_dir, cni_bin_dir;
  bool ipv6_services = false;   // Services have IPv6 addresses first
  std::string service_overlap;  // see service_overlap()
  LogLevel log_level = LogLevel::info;
};

using Command = std::variant<AgentOptions, UninstallOptions>;

std::string usage();
// `own_folder` has our program, weaver and weave-net.
Result<Command, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                         const LaunchVariables& variables,
                                         const std::string& own_folder);

}  // namespace weft::kube
