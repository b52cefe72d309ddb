// SPDX-License-Identifier: Apache-2.0
// VXLAN devices (RFC 7348) without tunnels of their own: the sender says where each frame goes
// (collect metadata, `external` in iproute2); here programs attached to the device do so.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "router/host/linux/link.h"

namespace weft::linux_net {

struct VxlanSpec {
  std::string name;
  std::uint16_t port = 0;  // UDP, of this host and of all others
  int mtu = 0;             // 0: the kernel's default, or the present one
  // Called before a device that has the port, but chooses among other source ports, is recreated:
  // what is attached to it would be lost.
  std::function<void(const Link& old)> before_replacing{};
};

// The datagrams' source port depends on their flow, so that receivers can share the load. Firewalls
// remember each port as a connection, so these few serve: from the first, this many.
inline constexpr std::uint16_t kVxlanSourceFirst = 49152;
inline constexpr std::uint16_t kVxlanSources = 32;

// Makes or adopts the device, and brings it up, which binds the port: EADDRINUSE if another socket
// has it, EEXIST if another such device has. A device with another port is recreated, and loses
// what is attached to it. conflict: the name belongs to another kind of interface.
Result<Link> ensure_vxlan(Netlink& nl, const VxlanSpec& spec);
// The names of the VXLAN devices that have this port.
Result<std::vector<std::string>> vxlan_devices(Netlink& nl, std::uint16_t port);

}  // namespace weft::linux_net
