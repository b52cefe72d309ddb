// SPDX-License-Identifier: Apache-2.0
// Configuration drift: how the bridge, its ports and addresses differ from what we set up. A
// function of what the kernel lists, so that a test needs no kernel. HostNetwork repairs it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "router/host/linux/addr.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/link.h"
#include "router/host/linux/route.h"

namespace weft::daemon {

struct DesiredBridge {
  std::string name;
  MacAddr mac;
  int mtu = 0;
  linux_net::CapturePort capture = linux_net::CapturePort::tap;
  std::vector<IpNet> addresses;
  std::set<linux_net::IfIndex> docker_ports{};  // those that are not in the bridge suffice
};

struct BridgeDrift {
  bool plumbing = false;                       // the bridge, or a device of the data plane, differs
  std::vector<IpNet> addresses;                // missing on the bridge
  std::vector<linux_net::Link> pod_ends;       // unplugged, or set down
  std::vector<std::string> texts;              // everything that is wrong, a few words each
  std::map<linux_net::IfIndex, bool> hairpin;  // of containers' ends that are in the bridge
  std::vector<std::string> oversized;   // containers' ends whose MTU is larger than the bridge's
  std::vector<std::string> undersized;  // or smaller
};

// By its name. It may belong to any of Docker's networks.
bool is_docker_veth(const linux_net::Link& link);

// `addresses` includes the bridge's link-local ones.
BridgeDrift compare_bridge(const DesiredBridge& desired, const std::vector<linux_net::Link>& links,
                           const std::vector<linux_net::IfAddr>& addresses);

// The bridge's addresses whose prefix route is not among its `routes`. Only the subnets of
// `desired` count, and with IPv6 the link-local one. `addresses` is in the kernel's order.
std::vector<IpNet> addresses_without_route(const std::vector<IpNet>& desired,
                                           const linux_net::Link& bridge,
                                           const std::vector<linux_net::IfAddr>& addresses,
                                           const std::vector<linux_net::Route>& routes);

}  // namespace weft::daemon
