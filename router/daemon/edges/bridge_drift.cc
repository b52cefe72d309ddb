// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/bridge_drift.h"

#include <algorithm>

#include "router/host/linux/tap.h"

namespace weft::daemon {
namespace {

namespace net = linux_net;

const net::Link* find(const std::vector<net::Link>& links, std::string_view name) {
  const auto at = std::find_if(links.begin(), links.end(),
                               [&](const net::Link& link) { return link.name == name; });
  return at == links.end() ? nullptr : &*at;
}

std::vector<std::string> drift_of_bridge(const DesiredBridge& desired, const net::Link* bridge) {
  if (bridge == nullptr) return {"the bridge"};
  std::vector<std::string> out;
  if (!bridge->up) out.emplace_back("up state");
  if (bridge->mtu != desired.mtu) out.push_back("MTU " + std::to_string(desired.mtu));
  if (bridge->mac != desired.mac) out.push_back("MAC " + desired.mac.text());
  return out;
}

// The bridge's port to the data plane, and then the devices behind it.
std::vector<std::string_view> devices_of(net::CapturePort capture) {
  if (capture == net::CapturePort::tap) return {net::kTapEnd};
  if (capture == net::CapturePort::pair) return {net::kBridgeEnd, net::kCaptureEnd};
  return {net::kBridgeEnd, net::kUserEnd, net::kRelayEnd};
}

void add_drift_of_devices(const DesiredBridge& desired, const std::vector<net::Link>& links,
                          net::IfIndex bridge, std::vector<std::string>& out) {
  const auto devices = devices_of(desired.capture);
  const net::Link* port = find(links, devices.front());
  if (port == nullptr || port->master != bridge) {
    out.push_back(std::string(devices.front()) + (port == nullptr ? "" : " as a port"));
  }
  for (const std::string_view name : devices) {
    // The reader of a deleted device restarts weaver.
    const net::Link* device = find(links, name);
    if (device == nullptr) continue;
    if (!device->up) out.push_back(device->name + "'s up state");
    if (device->mtu < std::min(desired.mtu, net::kTapMtuMax))
      out.push_back(device->name + "'s MTU");
  }
}

// A container's interface is down until it is plugged in, so one that is up without a bridge was
// unplugged.
bool was_changed(const net::Link& pod_end, net::IfIndex bridge) {
  return pod_end.master ? pod_end.master == bridge && !pod_end.up : pod_end.up;
}

bool includes_ipv6(const std::vector<IpNet>& addresses) {
  return std::ranges::count(addresses, Family::ipv6, &IpNet::family) != 0;
}

// Linux needs a link-local address to solicit neighbors for forwarded packets. It creates one only
// at the moment when the link starts running.
std::optional<IpNet> missing_link_local(const DesiredBridge& desired, const net::Link* bridge,
                                        const std::vector<net::IfAddr>& addresses) {
  constexpr std::uint8_t kPrefixLength = 64;
  if (bridge == nullptr || !bridge->running || !includes_ipv6(desired.addresses))
    return std::nullopt;
  const bool has_one = std::ranges::any_of(addresses, [bridge](const net::IfAddr& one) {
    return one.link == bridge->index && net::is_link_local6(one.address);
  });
  return has_one ? std::nullopt : IpNet::make(link_local_of(desired.mac), kPrefixLength);
}

}  // namespace

bool is_docker_veth(const net::Link& link) {
  constexpr std::string_view kPrefix = "veth";
  constexpr std::size_t kDigits = 7;
  return link.peer_is_elsewhere && link.name.starts_with(kPrefix) &&
         link.name.size() == kPrefix.size() + kDigits &&
         link.name.find_first_not_of("0123456789abcdef", kPrefix.size()) == std::string::npos;
}

BridgeDrift compare_bridge(const DesiredBridge& desired, const std::vector<net::Link>& links,
                           const std::vector<net::IfAddr>& addresses) {
  BridgeDrift out;
  const net::Link* bridge = find(links, desired.name);
  const net::IfIndex index = bridge == nullptr ? net::IfIndex{} : bridge->index;
  out.texts = drift_of_bridge(desired, bridge);
  add_drift_of_devices(desired, links, index, out.texts);
  out.plumbing = !out.texts.empty();
  for (const IpNet& address : desired.addresses) {
    const bool there = std::any_of(addresses.begin(), addresses.end(), [&](const net::IfAddr& a) {
      return a.link == index && a.address == address;
    });
    if (!there) out.addresses.push_back(address);
  }
  if (const auto address = missing_link_local(desired, bridge, addresses))
    out.addresses.push_back(*address);
  for (const IpNet& address : out.addresses)
    out.texts.push_back("address " + address.text());
  for (const net::Link& link : links) {
    const bool is_port = bridge != nullptr && link.master == index;
    if (!net::is_pod_end(link) && !(is_port && is_docker_veth(link)) &&
        !desired.docker_ports.contains(link.index)) {
      continue;
    }
    if (is_port && std::min(link.mtu, net::kTapMtuMax) > desired.mtu)
      out.oversized.push_back(link.name);
    if (is_port && link.mtu < desired.mtu) out.undersized.push_back(link.name);
    if (link.hairpin && link.master == index) out.hairpin[link.index] = *link.hairpin;
    if (!was_changed(link, index)) continue;
    out.pod_ends.push_back(link);
    out.texts.push_back("port " + link.name);
  }
  return out;
}

std::vector<IpNet> addresses_without_route(const std::vector<IpNet>& desired,
                                           const net::Link& bridge,
                                           const std::vector<net::IfAddr>& addresses,
                                           const std::vector<net::Route>& routes) {
  // In a VRF, the routes belong in another table.
  if (!bridge.running || bridge.master) return {};
  std::set<IpNet> routed;
  for (const net::Route& route : routes)
    routed.insert(route.to);
  std::vector<IpNet> out;
  for (const auto& [link, address] : addresses) {
    if (link != bridge.index || address == IpNet::single(address.addr())) continue;
    const bool is_ours = net::is_link_local6(address)
                             ? includes_ipv6(desired)
                             : std::ranges::count(desired, address.subnet(), &IpNet::subnet) != 0;
    // A subnet's route belongs to its primary address, which is listed first.
    if (is_ours && routed.insert(address.subnet()).second) out.push_back(address);
  }
  return out;
}

}  // namespace weft::daemon
