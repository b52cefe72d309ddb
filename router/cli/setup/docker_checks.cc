// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/docker_checks.h"

#include <algorithm>
#include <iterator>

#include "base/json/dump.h"
#include "base/printable.h"
#include "router/cli/setup/dns_probe.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/route.h"
#include "router/host/linux/sysctl.h"

namespace weft::cli {
namespace {

// The objects in Docker's answer; none if it is no list.
std::vector<nlohmann::json> docker_list(const DockerClient& docker, const std::string& target) {
  const auto list = docker.ask("GET", target);
  std::vector<nlohmann::json> out;
  if (!list || !list->is_array()) return out;
  std::ranges::copy_if(*list, std::back_inserter(out),
                       [](const nlohmann::json& one) { return one.is_object(); });
  return out;
}

// On one of Docker's other bridges, with the address that Docker would assign last.
std::optional<DnsProbe> other_bridge(const DockerClient& docker, const std::string& ours,
                                     Ipv4Addr server) {
  auto nl = linux_net::Netlink::open();
  const auto network = docker.ask("GET", "/networks/bridge");
  if (!nl || !network || bridge_of(*network) == ours) return std::nullopt;
  const auto link = linux_net::find_link(*nl, bridge_of(*network));
  const auto addresses = link ? linux_net::link_addrs(*nl, link->index) : link.error();
  for (const IpNet& address : addresses ? *addresses : std::vector<IpNet>()) {
    const auto own = address.ipv4();
    if (!own) continue;
    const Ipv4Addr last{static_cast<std::uint32_t>(own->first().value + own->size() - 2)};
    if (last == own->addr() || dump_json(*network).contains(last.text() + "/")) continue;
    return DnsProbe{.bridge = link->name,
                    .address = *Cidr::make(last, own->prefix_len()),
                    .gateway = own->addr(),
                    .server = server};
  }
  return std::nullopt;
}

}  // namespace

Result<void, Failure> check_port_53(const DockerClient& docker) {
  constexpr unsigned kDns = 53;
  for (const nlohmann::json& container : docker_list(docker, "/containers/json")) {
    for (const nlohmann::json& port : container.value("Ports", nlohmann::json())) {
      if (port.value("PublicPort", 0U) != kDns || port.value("IP", "") != "0.0.0.0") continue;
      const std::string name = container.value(nlohmann::json::json_pointer("/Names/0"), "/?");
      return Failure{
          "the container " + printable(name.substr(1)) +
          " publishes port 53 on all addresses, and weaver needs that port on its bridge. "
          "Recreate it with this host's own "
          "address, as in -p ADDRESS:53:53/udp -p ADDRESS:53:53/tcp, or skip the DNS setup: weave "
          "setup docker --keep-dns"};
    }
  }
  return {};
}

Result<void, Failure> check_other_networks(const Context& context, const DockerClient& docker,
                                           const std::string& bridge, Ipv4Addr server) {
  for (const nlohmann::json& network : docker_list(docker, "/networks")) {
    const std::string driver = network.value("Driver", "");
    if (driver != "macvlan" && driver != "ipvlan") continue;
    context.err << "weave: containers on Docker's network " << printable(network.value("Name", "?"))
                << " cannot reach this host, so each of their DNS lookups will wait for it. Start "
                   "them with --dns, "
                   "or undo this and run: weave setup docker --keep-dns\n";
  }
  const auto probe = other_bridge(docker, bridge, server);
  if (!probe) return {};
  const auto remedy = probe_dns(*probe);
  if (!remedy || !*remedy) return {};
  return Failure{
      "this host's firewall drops DNS queries from Docker's containers to " + server.text() +
      ", so all their lookups would be slow. Allow them, then run this again: " + **remedy};
}

Result<void, Failure> check_ipv6_forwarding() {
  const auto forwards = linux_net::read_sysctl("net/ipv6/conf/all/forwarding");
  auto nl = linux_net::Netlink::open();
  if (!nl || !forwards || *forwards != "0") return {};
  const auto routes = linux_net::list_routes(*nl, Family::ipv6);
  const auto advertised = [](const linux_net::Route& route) {
    return route.is_default() && route.protocol == linux_net::kAdvertised;
  };
  if (!routes || std::ranges::none_of(*routes, advertised)) return {};
  return Failure{
      "Docker would enable IPv6 forwarding, which can remove this host's default route; weave "
      "status shows how to enable it safely"};
}

}  // namespace weft::cli
