// SPDX-License-Identifier: Apache-2.0
#include "router/trace/read_surroundings.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "router/host/linux/addr.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/link.h"
#include "router/host/linux/next_hop.h"
#include "router/host/linux/route.h"
#include "router/host/linux/sysctl.h"
#include "router/host/linux/tap.h"

namespace weft::trace {
namespace {

namespace net = linux_net;

Device::Role role_of(const net::Link& link, int bridge) {
  if (link.loopback) return Device::Role::loopback;
  if (link.kind == "bridge") return Device::Role::bridge;
  if (link.name == net::kTapEnd || link.name == net::kBridgeEnd || link.name == net::kUserEnd)
    return Device::Role::overlay;
  // A host that is itself a container has a veth as its uplink.
  const bool is_port = bridge != 0 && link.master.value == bridge;
  return link.peer_ns && (is_port || link.name.starts_with("veth")) ? Device::Role::container
                                                                    : Device::Role::other;
}

std::string blockage_of(const net::Link& link, Device::Role role) {
  constexpr std::array kStates{"disabled", "listening", "learning", "", "blocking"};
  if (!link.up) return "is down";
  if (!link.running && role == Device::Role::overlay)
    return "has no carrier; check that weaver runs";
  if (!link.running && link.kind == "veth") return "has no carrier, because its other end is down";
  if (!link.running) return "has no carrier";
  const std::string state =
      link.port_state && *link.port_state < kStates.size() ? kStates.at(*link.port_state) : "";
  return state.empty() ? "" : "is a bridge port in the state " + state + "; check that STP is off";
}

Device describe_device(net::Netlink& nl, const net::Link& link, int bridge) {
  const Device::Role role = role_of(link, bridge);
  Device out{.index = link.index.value,
             .name = link.name,
             .role = role,
             .mac = link.mac,
             .mtu = link.mtu,
             .master = link.master.value,
             .blocked = blockage_of(link, role),
             .hairpin = link.hairpin.value_or(true),
             .isolated = link.isolated,
             .kernel_path = role == Device::Role::overlay && link.kind == "vxlan"};
  if (role != Device::Role::container) return out;
  // The container may have stopped meanwhile.
  const auto inside = net::find_peer_link(nl, link);
  const auto addresses = net::peer_addrs(nl, link);
  if (!inside || !addresses) return out;
  out.inside = {.mac = inside->mac, .mtu = inside->mtu};
  for (const net::IfAddr& one : *addresses)
    out.inside.addresses.push_back(one.address.addr());
  return out;
}

Routing route_packet(net::Netlink& nl, int from, const TestPacket& packet, std::uint32_t mark) {
  const IpAddr &source = packet.source.ip, &to = packet.destination.ip;
  const auto in = net::find_link(nl, net::IfIndex{from});
  const auto hop = net::find_next_hop(nl, {.to = to,
                                           .from = in ? std::optional(source) : std::nullopt,
                                           .arrives_on = {from},
                                           .mark = mark});
  if (hop && hop->local) return {.local = true};
  const auto own = net::find_next_hop(nl, {.to = to});
  if (in && !(own && own->local)) {
    if (std::string why = why_not_forwarding(in->name, to.family()); !why.empty())
      return {.refusal = std::move(why)};
  }
  if (!hop) {
    const bool is_blackhole = !own && own.error().sys_errno == EINVAL;
    return {.refusal = "routing rejects it (" +
                       std::string(is_blackhole ? "a blackhole route"
                                                : std::strerror(hop.error().sys_errno)) +
                       "); check ip rule, ip route and rp_filter, with: ip route get " + to.text() +
                       (in ? " from " + source.text() + " iif " + in->name : "") +
                       (mark == 0 ? "" : " mark " + std::to_string(mark))};
  }
  const auto out = net::find_link(nl, hop->link);
  return {
      .device = hop->link.value,
      .next_hop = hop->address,
      .resolved = !out || out->mac.value == 0 || net::cached_neighbor(nl, hop->link, hop->address),
      .table = hop->table == net::kMainTable ? "main" : std::to_string(hop->table)};
}

}  // namespace

std::string why_not_forwarding(const std::string& device, Family family) {
  std::string path = family == Family::ipv4 ? "net/ipv4/conf/" + device + "/forwarding"
                                            : "net/ipv6/conf/all/forwarding";
  const auto is_off = [](const std::string& setting) {
    const auto value = net::read_sysctl(setting);
    return value && *value == "0";
  };
  if (!is_off(path)) return "";
  if (family == Family::ipv4 && is_off("net/ipv4/ip_forward")) path = "net/ipv4/ip_forward";
  // sysctl also takes slashes, which a name such as eth0.7 needs.
  if (!path.contains('.')) std::ranges::replace(path, '/', '.');
  return "the interface " + device + " does not forward; run: sysctl -w " + path + "=1";
}

Result<Surroundings> read_surroundings(net::Netlink& nl, const std::string& bridge) {
  const auto links = net::list_links(nl);
  if (!links) return links.error();
  const auto addresses = net::list_addrs(nl);
  if (!addresses) return addresses.error();
  const auto found = std::ranges::find(*links, bridge, &net::Link::name);
  Surroundings out{.bridge = found == links->end() ? 0 : found->index.value,
                   .route = [&nl](int from, const TestPacket& packet, std::uint32_t mark) {
                     return route_packet(nl, from, packet, mark);
                   }};
  for (const net::Link& link : *links) {
    // These only repeat what the overlay's port shows.
    if (link.name == net::kCaptureEnd || link.name == net::kRelayEnd) continue;
    Device& device = out.devices.emplace_back(describe_device(nl, link, out.bridge));
    for (const net::IfAddr& one : *addresses) {
      if (one.link == link.index) device.addresses.push_back(one.address.addr());
    }
  }
  return out;
}

}  // namespace weft::trace
