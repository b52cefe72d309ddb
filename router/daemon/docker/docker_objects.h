// SPDX-License-Identifier: Apache-2.0
// Decodes what Docker's API tells of containers and networks: the stream of
// /events (a JSON object a line), /networks, /containers/json, and /containers/ID/json. Docker is
// trusted, but its users' labels may have any size and form. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/mac.h"

namespace weft::daemon {

// An event has all labels of its container.
inline constexpr std::size_t kEventSizeMax = 256 * 1024;
inline constexpr std::size_t kContainersMax = 4096;
inline constexpr std::size_t kNamesOfContainerMax = 64;

struct NamedAddress {
  IpAddr address;
  std::string name;    // "web.weave.local.", in lower case
  bool alias = false;  // not the container's own name
  friend auto operator<=>(const NamedAddress&, const NamedAddress&) = default;
};

// By each network of a container, its names there: in lower case, and of one label.
using NetworkNames = std::map<std::string, std::set<std::string>>;

struct DockerContainer {
  std::string name;  // as Docker shows it
  // Of the mesh: those that it has, and those that it was given by --ip, also while it is stopped.
  std::set<Ipv4Addr> addresses;
  std::set<NamedAddress> names;
  // While it runs: its interface on the mesh, and paths that may lead to its network namespace.
  std::optional<MacAddr> mac{};
  std::vector<IpAddr> running_addresses{};
  std::vector<std::string> namespaces{};
  std::size_t network_count = 0;
  std::string service{};  // of Compose. After `docker compose run` it is not among its DNS names
  NetworkNames network_names{};  // also while it is stopped
  bool may_change_routes = false;
  std::string uses_network_of{};  // the ID of that container, for a sidecar
  bool is_paused = false;
};

struct DockerNet {
  std::string name, driver;
  std::string bridge;     // its interface; empty: it has none
  bool internal = false;  // it has no way out
  bool routable = false;  // Docker 28 is told to let routed packets in
  std::vector<IpNet> subnets;
  std::optional<Cidr> block;  // the part of the IPv4 subnet whose addresses Docker assigns
  std::optional<Ipv4Addr> gateway;
  bool direct_routing = false;  // other options admit some routed packets, such as replies
};

// What gets a name: addresses in the range, by names below the domain ("weave.local.").
struct NameScope {
  IpRange range;
  std::string domain;
};

// All lower case hexadecimal, so that it can stand in a path.
bool is_container_id(std::string_view text);

class DockerEvents {
 public:
  struct News {
    std::vector<std::string> containers;  // ids of those that have changed
    bool missed = false;  // one was about a network, too long or malformed: compare all
  };
  News feed(std::string_view bytes);

 private:
  std::string line_;
  bool skips_ = false;  // the rest of a line that is too long
};

// Docker resolves containers' names only on user-defined networks.
bool is_user_defined(std::string_view network);

// IDs, at most kContainersMax of each kind.
struct ContainerList {
  std::vector<std::string> on_mesh;  // with an address in the range
  std::vector<std::string> others;   // on a user-defined network, or sidecars
};
// Nothing: it is no such list.
std::optional<ContainerList> parse_containers(std::string_view json, const IpRange& range);
// Nothing: it is no container.
std::optional<DockerContainer> parse_container(std::string_view json, const NameScope& scope);
// Nothing: it is no list of networks.
std::optional<std::vector<DockerNet>> parse_networks(std::string_view json);

// All that weaver asks Docker.
inline constexpr const char* kDockerNetworksTarget = "/networks";
inline constexpr const char* kDockerContainersTarget = "/containers/json?all=1";
std::string docker_container_target(std::string_view id);
std::string docker_events_target();
inline constexpr std::uint64_t kDockerAnswerMax = 16UL << 20;

// An answer without environment variables, commands, mounts, and labels that weaver does not read.
std::string without_secrets(std::string_view json);

}  // namespace weft::daemon
