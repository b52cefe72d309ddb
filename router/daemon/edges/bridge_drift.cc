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
    if (there) continue;
    out.addresses.push_back(address);
    out.texts.push_back("address " + address.text());
  }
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

}  // namespace weft::daemon
