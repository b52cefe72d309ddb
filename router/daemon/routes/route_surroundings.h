// SPDX-License-Identifier: Apache-2.0
// Reads RouteSurroundings from the kernel, and resolves the names of this host's proxies.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "router/daemon/options/options.h"
#include "router/daemon/routes/plan/surroundings.h"
#include "router/host/linux/change_monitor.h"
#include "router/io/resolver.h"

namespace weft::daemon {

// Lists the kernel's routes only after they have changed, and the less often the more there are.
class SurroundingsReader {
 public:
  // `prefixes` are those of the subnet routes.
  Result<RouteSurroundings> read(TimePoint now, const Options& options,
                                 const std::vector<IpNet>& prefixes);
  // Whether read() would list the routes again.
  bool is_due(TimePoint now);
  void on_installed(std::vector<linux_net::Route> routes) { mesh_routes_ = std::move(routes); }

 private:
  Result<> list_routes(TimePoint now, linux_net::Netlink& nl, const std::vector<IpNet>& prefixes);

  std::optional<linux_net::ChangeMonitor> monitor_;
  bool changed_ = true;
  TimePoint not_before_{};
  std::vector<IpNet> prefixes_;
  std::vector<linux_net::Route> mesh_routes_, foreign_routes_;
  bool incomplete_ = false;
};

Result<HostBridges> read_host_bridges(const std::string& own);

class ProxyAddresses {
 public:
  // `on_change` is called when a name has been resolved to other addresses.
  ProxyAddresses(io::EventLoop& loop, const Options& options, std::function<void()> on_change);

  // Looks the names up again, at most once a minute.
  void refresh(TimePoint now);
  void add_to(std::vector<routes::Protected>& out) const;

 private:
  std::map<std::string, std::vector<IpAddr>> addresses_;  // by host
  std::function<void()> on_change_;
  TimePoint refresh_at_{};
  io::Resolver resolver_;
};

}  // namespace weft::daemon
