// SPDX-License-Identifier: Apache-2.0
// The DNS entries of Docker's containers.
#pragma once

#include <map>
#include <set>
#include <string>

#include "router/daemon/control/name_control.h"
#include "router/daemon/docker/docker_objects.h"

namespace weft::daemon {

class DockerNames {
 public:
  // A host with more entries than this for other names registers no default hostnames, which would
  // take their room. With as many hostnames, a quarter of the host's limit is still free.
  static constexpr std::ptrdiff_t kChosenNamesMax = dns::kEntriesOfOnePeerMax * 3 / 8;

  // Takes over the entries that an earlier run has left. `names` outlives this.
  DockerNames(NameControl& names, PeerName self);

  // Gives a container these names and no others; also those that it has lost with an address.
  void set(const std::string& id, std::set<NamedAddress> wanted);
  // For when Docker cannot be asked: removes the names of containers whose addresses are not in
  // use.
  void keep_only(const std::set<Ipv4Addr>& in_use);
  // The ids of those that have names.
  std::set<std::string> containers() const;

 private:
  NameControl& names_;
  std::map<std::string, std::set<NamedAddress>> given_;
  std::ptrdiff_t chosen_count_ = 0;  // of those, without default hostnames
};

}  // namespace weft::daemon
