// SPDX-License-Identifier: Apache-2.0
// What the decision about subnet routes needs to know of this host: its own routes, the bridge's
// addresses, whether it forwards, and where its DNS servers and proxies are.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "router/daemon/options/options.h"
#include "router/host/linux/change_monitor.h"
#include "router/host/linux/route.h"
#include "router/io/resolver.h"
#include "router/routes/decision.h"

namespace weft::daemon {

// The most routes of other programs that the guard against leaks can list as exceptions.
inline constexpr std::size_t kForeignRoutesMax = 4096;

enum class ReversePathFilter : std::uint8_t { off, strict, loose };  // the kernel's numbers

struct RouteSurroundings {
  linux_net::IfIndex bridge;  // none: it is missing or down
  std::vector<IpNet> bridge_addresses;
  std::vector<routes::OwnRoute> own_routes;
  std::vector<IpNet> policy_routes;           // the destinations in other programs' tables
  std::multimap<Family, int> policy_uplinks;  // the interfaces of the default routes among them
  bool incomplete = false;  // of the routes that overlap no subnet route, some are left out
  std::vector<linux_net::Route> mesh_routes;  // as they are installed
  std::vector<routes::Protected> dns_servers;
  std::map<Family, bool> forwards;
  std::map<Family, bool> tracks_bridged;  // by br_netfilter
  bool bridge_forwards = true;            // false: IPv4 forwarding is on, but not for the bridge
  std::map<std::string, ReversePathFilter> rp_filters;  // of the interfaces that have a route
  std::vector<IpNet> routeless;                         // see AttachedRoutes
};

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
