// SPDX-License-Identifier: Apache-2.0
// Finds a network namespace by a path, a name, a process ID or the name of a podman or docker
// container.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time_point.h"

namespace weft::cli {

struct PodTarget {
  std::string netns;  // path
  // Owner of its addresses: a container's id, the name of a named namespace, or "netns-<inode>".
  std::string ident;
  // What people call it: the name of a named namespace, or the container's host name, which is its
  // own name unless somebody chose another. Empty: nobody knows.
  std::string name{};
};

// Who may hold the addresses that `weave attach` gave: where a CNI plugin has given others before,
// it is another owner.
std::vector<std::string> owners_of(const PodTarget& target);

inline constexpr Duration kEngineTimeout = std::chrono::seconds(20);

// By its own name only; commands use lookup.h. The error text lists what was tried.
Result<PodTarget, Failure> find_target(const std::string& text,
                                       Duration engine_timeout = kEngineTimeout);
// The running containers of a Compose service, in any project.
std::vector<PodTarget> compose_containers(const std::string& service, Duration engine_timeout);

// The running containers of podman and docker: names by IDs. Without an engine there are none.
std::map<std::string, std::string> container_names();

}  // namespace weft::cli
