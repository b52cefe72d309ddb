// SPDX-License-Identifier: Apache-2.0
// Finds the containers of `weave attach` that have no route through the bridge, which that command
// does not add.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "router/daemon/options/options.h"

namespace weft::daemon {

class AttachedRoutes {
 public:
  struct Found {
    std::vector<IpNet> routeless;        // their addresses
    std::vector<std::string> bypassing;  // an address of each that has another default route
  };
  // Searches all namespaces only when the attached containers have changed.
  Found read(const Options& options);

 private:
  std::set<IpAddr> attached_;
  std::map<std::string, std::vector<IpAddr>> namespaces_;
};

}  // namespace weft::daemon
