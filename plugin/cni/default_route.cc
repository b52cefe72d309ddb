// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/default_route.h"

#include <algorithm>

#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/netns.h"
#include "router/host/linux/route.h"

namespace weft::cni {

namespace {

namespace net = linux_net;

// By so much a route's metric is above that of a default route that is about to go: the kernel
// allows one for each metric.
constexpr std::uint32_t kSpareMetric = 1024;

Result<net::Netlink> look_into(const std::string& netns) {
  auto ns = net::NetNs::open(netns);
  if (!ns) return ns.error();
  return net::Netlink::open(*ns);
}

std::vector<net::Route> default_routes(net::Netlink& inside, Family family) {
  auto routes = net::list_routes(inside, family);
  if (!routes) return {};
  std::erase_if(*routes, [](const net::Route& route) { return !route.is_default(); });
  return std::move(*routes);
}

// A gateway outside the interface's subnets needs a route of its own.
Result<> set_default_route(net::Netlink& inside, const net::Link& link, const IpAddr& gateway,
                           std::uint32_t metric) {
  auto addresses = net::link_addrs(inside, link.index);
  if (!addresses) return addresses.error();
  const bool covered = std::any_of(addresses->begin(), addresses->end(),
                                   [&](const IpNet& address) { return address.contains(gateway); });
  if (!covered) {
    auto to_gateway = net::add_route(inside, {.to = IpNet::single(gateway), .link = link.index});
    if (!to_gateway) return to_gateway.error();
  }
  auto added = net::add_route(inside, {.to = IpNet::all(gateway.family()),
                                       .gateway = gateway,
                                       .link = link.index,
                                       .metric = metric});
  if (!added) return added.error();
  return {};
}

void pass_on(const Call& call, net::Netlink& inside, Family family) {
  // Another plugin of the chain made this one, and its DEL comes after ours.
  auto leaving = net::find_link(inside, call.env.ifname);
  std::uint32_t metric = 0;
  for (const net::Route& route : default_routes(inside, family)) {
    if (!leaving || route.link != leaving->index) return;
    metric = std::max(metric, route.metric + kSpareMetric);
  }
  for (const AttachmentRecord& record : call.state.attachments_of(call.env.container_id)) {
    const auto gateway = of_family(record.gateways, family);
    if (record.attachment == call.attachment() || !gateway) continue;
    auto link = net::find_link(inside, record.guest_link);
    if (!link) continue;
    auto done = set_default_route(inside, *link, *gateway, metric);
    if (done) return;
    call.note("the container has no default route through " + link->name + ": " +
              to_string(done.error()));
  }
}

}  // namespace

bool has_default_route_beside(const std::string& netns, const std::string& ifname, Family family) {
  auto inside = look_into(netns);
  if (!inside) return false;
  auto ours = net::find_link(*inside, ifname);
  const auto routes = default_routes(*inside, family);
  return std::any_of(routes.begin(), routes.end(),
                     [&](const net::Route& route) { return !(ours && route.link == ours->index); });
}

void pass_on_default_route(const Call& call) {
  auto inside = look_into(call.env.netns);
  if (!inside) return;
  for (const Family family : kFamilies)
    pass_on(call, *inside, family);
}

}  // namespace weft::cni
