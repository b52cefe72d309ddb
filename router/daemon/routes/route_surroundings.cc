// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/route_surroundings.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/os/file.h"
#include "base/resolv_conf.h"
#include "router/daemon/routes/plan/forward_plan.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/bridge_netfilter.h"
#include "router/host/linux/link.h"
#include "router/host/linux/mesh_routing.h"
#include "router/host/linux/sysctl.h"

namespace weft::daemon {
namespace {

constexpr std::size_t kResolverFileMax = 64UL * 1024;
constexpr std::chrono::seconds kProxyLookupInterval{60};

// The proxies that no subnet route may capture, as URLs or "host:port".
std::vector<std::string> proxy_urls(const Options& options) {
  std::vector<std::string> urls;
  if (options.http_proxy) urls.push_back(options.http_proxy->text());
  for (const char* name :
       {"http_proxy", "https_proxy", "all_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"}) {
    if (const char* value = std::getenv(name)) urls.emplace_back(value);
  }
  return urls;
}

// Behind a local stub, the real servers are in the files of systemd-resolved or NetworkManager.
std::vector<routes::Protected> read_dns_servers(const Options& options) {
  std::vector<routes::Protected> out;
  for (const char* path :
       {options.dns.resolv_conf.c_str(), "/etc/resolv.conf", "/run/systemd/resolve/resolv.conf",
        "/run/NetworkManager/no-stub-resolv.conf"}) {
    const auto text = os::read_file(path, kResolverFileMax);
    if (!text) continue;
    for (const std::string_view server : name_servers_in(*text)) {
      const auto address = IpAddr::parse(server);
      if (address && !address->loopback()) out.push_back({*address, routes::Role::dns_server});
    }
  }
  return out;
}

bool is_switched_on(std::string_view sysctl) {
  const auto value = linux_net::read_sysctl(sysctl);
  return value && *value != "0";
}

void read_switches(linux_net::Netlink& nl, const std::string& bridge, RouteSurroundings& out) {
  out.forwards = {{Family::ipv4, is_switched_on("net/ipv4/ip_forward")},
                  {Family::ipv6, is_switched_on("net/ipv6/conf/all/forwarding")}};
  if (!linux_net::bridge_netfilter_loaded()) return;
  const auto found = linux_net::bridge_netfilter(nl, bridge);
  const auto own =
      found ? found->value_or(linux_net::BridgeNetfilter{}) : linux_net::BridgeNetfilter{};
  out.tracks_bridged = {
      {Family::ipv4, own.ipv4 || is_switched_on("net/bridge/bridge-nf-call-iptables")},
      {Family::ipv6, own.ipv6 || is_switched_on("net/bridge/bridge-nf-call-ip6tables")}};
}

ReversePathFilter read_rp_filter(const std::string& device) {
  const auto value = linux_net::read_sysctl("net/ipv4/conf/" + device + "/rp_filter");
  if (!value || *value == "0") return ReversePathFilter::off;
  return *value == "1" ? ReversePathFilter::strict : ReversePathFilter::loose;
}

void read_interface_switches(const std::string& bridge, RouteSurroundings& out) {
  const auto forwards = [&out](const std::string& device) {
    const auto value = linux_net::read_sysctl("net/ipv4/conf/" + device + "/forwarding");
    return !out.forwards[Family::ipv4] || !value || *value != "0";
  };
  out.bridge_forwards = forwards(bridge);
  const ReversePathFilter of_all = read_rp_filter("all");
  std::map<std::string, bool> forwarding;
  for (routes::OwnRoute& route : out.own_routes) {
    if (route.device.empty() || route.device == bridge || route.to.family() != Family::ipv4)
      continue;
    const auto [known, is_new] = forwarding.try_emplace(route.device);
    if (is_new) {
      known->second = forwards(route.device);
      out.rp_filters[route.device] = std::max(of_all, read_rp_filter(route.device));
    }
    route.forwards = known->second;
  }
}

}  // namespace

bool SurroundingsReader::is_due(TimePoint now) {
  constexpr int kTakesMax = 32;
  for (int i = 0; i < kTakesMax && monitor_ && monitor_->take().any(); ++i)
    changed_ = true;
  return changed_ && now >= not_before_;
}

Result<> SurroundingsReader::list_routes(TimePoint now, linux_net::Netlink& nl,
                                         const std::vector<IpNet>& prefixes) {
  // Listing takes about a microsecond per route, so constant changes cost 0.3 % of a core.
  constexpr std::chrono::microseconds kPausePerRoute{300};
  if (!monitor_) {
    auto monitor = linux_net::ChangeMonitor::of_routes();
    if (!monitor) return monitor.error();
    monitor_ = std::move(*monitor);
  }
  std::size_t count = 0;
  const auto found = linux_net::select_routes(nl, [&](const linux_net::Route& route) {
    if (linux_net::is_mesh_route(route)) return true;
    // Each container's interface has a link-local route.
    const bool link_local = route.to.family() == Family::ipv6 && route.to.addr().link_local();
    if (route.table == linux_net::kLocalTable || link_local) return false;
    return ++count <= kForeignRoutesMax || routes::is_catch_all(route.to) ||
           std::ranges::any_of(prefixes, [&](const IpNet& net) { return net.overlaps(route.to); });
  });
  if (!found) return found.error();
  mesh_routes_.clear();
  foreign_routes_.clear();
  for (const linux_net::Route& route : *found)
    (linux_net::is_mesh_route(route) ? mesh_routes_ : foreign_routes_).push_back(route);
  prefixes_ = prefixes;
  incomplete_ = count > kForeignRoutesMax;
  changed_ = false;
  not_before_ = now + kPausePerRoute * (incomplete_ ? static_cast<std::int64_t>(count) : 0);
  return {};
}

Result<RouteSurroundings> SurroundingsReader::read(TimePoint now, const Options& options,
                                                   const std::vector<IpNet>& prefixes) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  if (is_due(now) || prefixes != prefixes_) {
    if (const auto done = list_routes(now, *nl, prefixes); !done) return done.error();
  }
  const auto links = linux_net::list_links(*nl);
  if (!links) return links.error();
  RouteSurroundings out{.incomplete = incomplete_,
                        .mesh_routes = mesh_routes_,
                        .dns_servers = read_dns_servers(options)};
  const auto bridge = std::ranges::find(*links, options.bridge, &linux_net::Link::name);
  if (bridge != links->end() && bridge->up) {
    auto addresses = linux_net::link_addrs(*nl, bridge->index);
    if (!addresses) return addresses.error();
    out.bridge = bridge->index;
    out.bridge_addresses = std::move(*addresses);
  }
  for (const linux_net::Route& route : foreign_routes_) {
    if (route.table != linux_net::kMainTable) {
      if (route.kind != linux_net::RouteKind::next_table) out.policy_routes.push_back(route.to);
      if (route.link && routes::is_catch_all(route.to))
        out.policy_uplinks.emplace(route.to.family(), route.link.value);
      continue;
    }
    // A multipath route has no single interface.
    const auto link = std::ranges::find(*links, route.link, &linux_net::Link::index);
    const bool named = link != links->end();
    const bool rejects = route.kind != linux_net::RouteKind::unicast;
    out.own_routes.push_back({.to = route.to,
                              .device = named ? link->name : "",
                              .usable = !rejects && (named ? link->running : !route.link),
                              .rejects = rejects,
                              .link = route.link.value});
  }
  read_switches(*nl, options.bridge, out);
  read_interface_switches(options.bridge, out);
  return out;
}

Result<HostBridges> read_host_bridges(const std::string& own) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto links = linux_net::list_links(*nl);
  if (!links) return links.error();
  const auto addresses = linux_net::list_addrs(*nl);
  if (!addresses) return addresses.error();
  return classify_interfaces(*links, *addresses, own);
}

ProxyAddresses::ProxyAddresses(io::EventLoop& loop, const Options& options,
                               std::function<void()> on_change)
    : on_change_(std::move(on_change)), resolver_(loop) {
  for (const std::string& url : proxy_urls(options)) {
    const std::string host = routes::proxy_host(url);
    if (host.empty()) continue;
    const auto literal = IpAddr::parse(host);
    addresses_[host] = literal ? std::vector{*literal} : std::vector<IpAddr>();
  }
}

void ProxyAddresses::refresh(TimePoint now) {
  if (now < refresh_at_) return;
  refresh_at_ = now + kProxyLookupInterval;
  for (const auto& entry : addresses_) {
    const std::string& host = entry.first;
    if (IpAddr::parse(host)) continue;
    const auto take = [this, host](const Result<std::vector<Endpoint>>& found) {
      // Old addresses are better than none while the DNS server is down.
      if (!found) return;
      std::vector<IpAddr> addresses;
      for (const Endpoint& at : *found)
        addresses.push_back(at.ip);
      if (std::exchange(addresses_[host], addresses) != addresses) on_change_();
    };
    resolver_.resolve(host, SocketFamilies{.ipv4 = true, .ipv6 = true}, take);
  }
}

void ProxyAddresses::add_to(std::vector<routes::Protected>& out) const {
  for (const auto& [host, addresses] : addresses_) {
    for (const IpAddr& address : addresses)
      out.push_back({address, routes::Role::proxy});
  }
}

}  // namespace weft::daemon
