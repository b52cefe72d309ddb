// SPDX-License-Identifier: Apache-2.0
// Anti-spoofing rules for Docker's containers, which Docker itself connects to the bridge. While
// access rules are enforced, a container without them reaches no other.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/daemon/docker/docker_objects.h"
#include "router/host/linux/link.h"
#include "router/host/linux/pod_guard.h"

namespace weft::daemon {

class DockerGuards {
 public:
  DockerGuards(std::string bridge, std::string cni_state_dir)
      : bridge_(std::move(bridge)), cni_state_dir_(std::move(cni_state_dir)) {}

  // Sets the rules that `table` lacks. `ports` are the bridge's.
  void keep(linux_net::Nft& nft, const linux_net::GuardTable& table,
            const std::vector<linux_net::Link>& ports,
            const std::map<std::string, DockerContainer>& containers);
  // About a container for which that has failed twice in a row; empty: there is none.
  const std::string& problem() const { return problem_; }

 private:
  struct Found {
    std::vector<std::string> namespaces;
    linux_net::IfIndex port;
    bool failed = false;
  };
  Result<void, Failure> guard(linux_net::Nft& nft, const linux_net::GuardTable& table,
                              const std::vector<linux_net::Link>& ports,
                              const DockerContainer& container, Found& found) const;
  linux_net::IfIndex find_port(const std::vector<linux_net::Link>& ports,
                               const DockerContainer& container) const;

  std::string bridge_, cni_state_dir_;
  std::map<std::string, Found> found_;  // by id
  std::string problem_;
};

// Removes the anti-spoofing rules of all interfaces that Weft's own plugin has not made.
Result<> remove_docker_guards(linux_net::Nft& nft);

}  // namespace weft::daemon
