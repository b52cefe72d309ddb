// SPDX-License-Identifier: Apache-2.0
// Compares the host's addresses from one look to the next: which are gone, and whether a new way
// out may have opened. Containers' interfaces come and go all the time, and must not count.
#pragma once

#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"

namespace weft::daemon {

class UplinkWatch {
 public:
  struct Change {
    std::set<IpAddr> gone;
    bool gained = false;  // an address is new, or its interface has a carrier again
  };
  // The first look reports nothing. Addresses of `bridge` lead nowhere.
  Change on_look(const std::vector<linux_net::Link>& links,
                 const std::vector<linux_net::IfAddr>& addresses, std::string_view bridge);

 private:
  std::set<IpAddr> assigned_;
  std::optional<std::set<IpAddr>> usable_;
};

// The private addresses at which other machines of a LAN can reach this host, with their subnets.
std::vector<IpNet> lan_subnets(const std::vector<linux_net::Link>& links,
                               const std::vector<linux_net::IfAddr>& addresses,
                               std::string_view bridge);

}  // namespace weft::daemon
