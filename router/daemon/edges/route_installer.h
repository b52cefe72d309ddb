// SPDX-License-Identifier: Apache-2.0
// Puts decisions about subnet routes into the kernel, and restores what another program removes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/daemon/edges/host_network.h"
#include "router/daemon/edges/route_surroundings.h"

namespace weft::daemon {

class RouteInstaller {
 public:
  // Both references outlive this. `udp_ports` are weaver's.
  RouteInstaller(const Options& options, HostNetwork& network, std::vector<std::uint16_t> udp_ports)
      : options_(options), network_(network), udp_ports_(std::move(udp_ports)) {}

  // The finding lists all that had to be changed, for whatever reason.
  host_watch::Finding install(const std::vector<routes::Decision>& decisions,
                              const std::vector<IpNet>& ranges, const RouteSurroundings& around);

 private:
  struct Table {
    std::string text;  // empty: there is none
    Bytes listed;
  };

  void keep_table(Family family, const std::string& text, host_watch::Finding& out);
  void keep_policy(linux_net::Netlink& nl, Family family, bool exit,
                   host_watch::Finding& out) const;

  const Options& options_;
  HostNetwork& network_;
  std::vector<std::uint16_t> udp_ports_;
  std::map<Family, Table> tables_;  // absent: unknown, an earlier run may have left one
};

}  // namespace weft::daemon
