// SPDX-License-Identifier: Apache-2.0
// What a name on the command line stands for. weaver knows the mesh's hosts, containers and
// addresses; the runtimes of this host know the containers that are not in the mesh.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "router/cli/context.h"
#include "router/cli/target.h"

namespace weft::cli {

// An element of GET /lookup (docs/reference/http-api.md). All texts are printable.
struct Match {
  std::string kind, host, container, text;
  bool is_here = false, is_offline = false;
  std::vector<IpAddr> addresses{};

  bool is_host() const { return kind == "host" || kind == "host-name"; }
};

struct Lookup {
  bool has_answer = false;  // from weaver
  std::vector<Match> matches{};
  std::vector<std::string> offline_hosts{};
  std::string former_address{};  // a sentence, if the name has recently lost one of its addresses

  // "web is on h2; web is on h3"
  std::string text() const;
  // For a name without a match: a clause that begins with "; ", or nothing if all hosts are online.
  std::string offline_note() const;
  // Null unless the name has matches, and all of them are offline.
  const Match* only_offline() const;
};

// Empty if weaver does not answer.
Lookup look_up_name(const Context& context, const std::string& name);

// What this host's programs get. Nothing: it has no getent, or that takes over two seconds.
std::optional<std::vector<IpAddr>> resolve_on_host(const std::string& name);

inline constexpr const char* kOwnNamespace = "/proc/self/ns/net";

// The network namespace of this host, or of one of its containers, that has the address.
std::optional<std::string> namespace_with(const IpAddr& address);

// The running containers of this host that have this alias or Compose service, at least one.
// `unknown` is why find_target() has failed.
Result<std::vector<PodTarget>, Failure> find_by_alias(const Context& context,
                                                      const std::string& name,
                                                      const Failure& unknown,
                                                      Duration engine_timeout);

// For commands that change a container. An alias only improves the error, because after a
// container has stopped, its name may stand for a replica or for another project's service.
Result<PodTarget, Failure> find_container(const Context& context, const std::string& name);

}  // namespace weft::cli
