// SPDX-License-Identifier: Apache-2.0
// What the decision about subnet routes needs to know of this host: its own routes, the bridge's
// addresses, whether it forwards, and where its DNS servers and proxies are.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "router/daemon/options/options.h"
#include "router/host/linux/route.h"
#include "router/io/resolver.h"
#include "router/routes/decision.h"

namespace weft::daemon {

struct RouteSurroundings {
  linux_net::IfIndex bridge;  // none: it is missing or down
  std::vector<IpNet> bridge_addresses;
  std::vector<routes::OwnRoute> own_routes;
  std::vector<linux_net::Route> mesh_routes;  // as they are installed
  std::vector<routes::Protected> dns_servers;
  std::map<Family, bool> forwards;
  std::map<Family, bool> tracks_bridged;  // by br_netfilter
};

Result<RouteSurroundings> read_route_surroundings(const Options& options);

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
