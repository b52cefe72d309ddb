// SPDX-License-Identifier: Apache-2.0
// The parameters that a CNI runtime passes in environment variables, checked for the verb.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "plugin/cni/core/fault.h"

namespace weft::cni {

enum class Verb { add, del, check, gc, status, version };

std::string_view text(Verb verb);

// The name by which we were called.
enum class Role {
  network,   // weave-net: links and addresses
  ipam,      // weave-ipam: addresses alone, for another plugin
  netavark,  // weave: links and addresses for podman, which does not speak CNI
};

std::string_view plugin_name(Role role);
// Decides by the end of argv[0], but for `weave` by the whole name; weave-net for any other.
Role role_of(std::string_view program);

struct Environment {
  Verb verb = Verb::version;
  std::string container_id;
  std::string netns;  // path; may be empty for DEL
  std::string ifname;
  std::vector<std::string> path;  // search path for delegates
  // The CNI_ARGS that we use.
  std::string arg_ip;
  std::string arg_mac;
  // The pod in Kubernetes. Without a namespace the caller is not Kubernetes: podman gives its
  // containers' names as pods'.
  std::string pod_namespace, pod_name, pod_uid;
  std::string host_name;  // from nerdctl
};

// Longer ids would not fit a file name of the state directory.
inline constexpr std::size_t kContainerIdMax = 200;

// Syntax of container ids and network names: [a-zA-Z0-9][a-zA-Z0-9_.-]*.
bool valid_name(std::string_view name);
bool valid_interface_name(std::string_view name);

using Lookup = std::function<std::optional<std::string>(std::string_view name)>;

Result<Environment, Fault> read_environment(const Lookup& variable);

}  // namespace weft::cni
