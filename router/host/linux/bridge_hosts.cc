// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/bridge_hosts.h"

#include <algorithm>
#include <map>

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "router/host/linux/bridge.h"
#include "router/host/linux/internal/request.h"

namespace weft::linux_net {
namespace {

constexpr unsigned kUnusable = NUD_FAILED | NUD_INCOMPLETE;

struct Entry {
  int link = 0;
  MacAddr mac;
  IpAddr address;  // from the neighbour table
};

// Lists the entries of a family: AF_UNSPEC for neighbours of IPv4 and IPv6, AF_BRIDGE for the
// bridges' FDBs.
Result<std::vector<Entry>> entries(Netlink& nl, int family) {
  Request request(RTM_GETNEIGH, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(ndmsg{.ndm_family = static_cast<std::uint8_t>(family)});
  return collect<Entry>(
      nl, request, "cannot list neighbours", [&](nlmsghdr* answer) -> std::optional<Entry> {
        if (answer->nlmsg_type != RTM_NEWNEIGH) return std::nullopt;
        const auto* fixed = static_cast<const ndmsg*>(nlmsg_data(answer));
        const Attributes<NDA_MAX> attributes(answer, sizeof(ndmsg));
        const bool of_ip = fixed->ndm_family == AF_INET || fixed->ndm_family == AF_INET6;
        const bool wanted = family == AF_BRIDGE ? fixed->ndm_family == AF_BRIDGE
                                                : of_ip && (fixed->ndm_state & kUnusable) == 0;
        if (!wanted || !attributes.has(NDA_LLADDR)) return std::nullopt;
        return Entry{.link = fixed->ndm_ifindex,
                     .mac = attributes.mac(NDA_LLADDR),
                     .address = attributes.ip(NDA_DST).value_or(IpAddr())};
      });
}

}  // namespace

Result<std::vector<BridgeHost>> bridge_hosts(Netlink& nl, std::string_view bridge) {
  const auto link = find_link(nl, bridge);
  if (!link) return link.error();
  const auto ports = bridge_ports(nl, link->index);
  if (!ports) return ports.error();
  const auto neighbours = entries(nl, AF_UNSPEC);
  if (!neighbours) return neighbours.error();
  const auto stations = entries(nl, AF_BRIDGE);
  if (!stations) return stations.error();
  std::map<int, std::string> names;
  for (const Link& port : *ports)
    names.emplace(port.index.value, port.name);
  std::map<MacAddr, std::string> port_of;
  for (const Entry& station : *stations) {
    const auto name = names.find(station.link);
    // A port's own address is there, too, but no neighbour has it.
    if (name != names.end()) port_of[station.mac] = name->second;
  }
  std::vector<BridgeHost> out;
  for (const Entry& neighbour : *neighbours) {
    const auto port = port_of.find(neighbour.mac);
    if (neighbour.link != link->index.value || port == port_of.end()) continue;
    if (!neighbour.address.is_ipv4() && neighbour.address.link_local()) continue;
    out.push_back({.port = port->second, .address = neighbour.address});
  }
  std::sort(out.begin(), out.end());
  return out;
}

Result<std::multimap<MacAddr, IfIndex>> bridge_macs(Netlink& nl) {
  const auto stations = entries(nl, AF_BRIDGE);
  if (!stations) return stations.error();
  std::multimap<MacAddr, IfIndex> out;
  for (const Entry& station : *stations)
    out.emplace(station.mac, IfIndex{station.link});
  return out;
}

}  // namespace weft::linux_net
