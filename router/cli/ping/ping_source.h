// SPDX-License-Identifier: Apache-2.0
// Finds the container that `weave ping --from` sends from, and how it resolves names.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "base/resolv_conf.h"
#include "router/cli/context.h"
#include "router/host/linux/netns.h"

namespace weft::cli {

struct PingSource {
  linux_net::NetNs ns;
  std::string path;
  std::string pod{};     // NAMESPACE/POD
  bool is_host = false;  // it shares the host's network
};
Result<PingSource, Failure> find_ping_source(const Context& context, const std::string& text);

struct Resolver {
  std::optional<IpAddr> server{};
  std::vector<IpAddr> fallbacks{};
  SearchRules search{};
  std::string hosts{};  // the text of /etc/hosts
  std::string notes{};  // about its resolv.conf, each after a semicolon
};
// From the container's own files; without them, the cluster's DNS or Weft's.
Result<Resolver, Failure> resolver_of(const Context& context, const PingSource& source);
std::optional<Resolver> mesh_resolver(const Context& context);

// As in /proc/PID/environ. Empty for a source that is only a namespace.
std::string environment_of(const PingSource& source);

struct FoundPod {
  std::string node;
  std::vector<IpAddr> addresses;
};
// Asks weave-npc for NAMESPACE/POD.
Result<FoundPod, Failure> find_pod(const Context& context, const std::string& pod);

}  // namespace weft::cli
