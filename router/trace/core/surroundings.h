// SPDX-License-Identifier: Apache-2.0
// The devices and routes of a network namespace, as far as they explain a packet's fate.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "router/trace/core/test_packet.h"

namespace weft::trace {

struct Device {
  enum class Role : std::uint8_t {
    other,
    loopback,
    bridge,
    overlay,    // leads to weaver, or to its kernel path
    container,  // the host's end of a container's interface
  };
  int index = 0;
  std::string name{};
  Role role = Role::other;
  MacAddr mac{};
  int mtu = 0;
  int master = 0;
  std::string blocked{};  // why it passes nothing, as in "is down"
  bool hairpin = true, isolated = false;
  bool kernel_path = false;
  std::vector<IpAddr> addresses{};
  struct Inside {  // a container's own end
    std::vector<IpAddr> addresses{};
    MacAddr mac{};
    int mtu = 0;
  } inside{};
};

struct Routing {
  std::string refusal{};  // why the kernel does not route the packet; empty: it does
  int device = 0;
  IpAddr next_hop{};
  bool resolved = true;  // the next hop's MAC address is known, or none is needed
  bool local = false;
  std::string table{};
};

struct Surroundings {
  std::vector<Device> devices;
  int bridge = 0;  // Weft's; 0: there is none here
  // `from` is 0 for a packet of the namespace itself.
  std::function<Routing(int from, const TestPacket& packet, std::uint32_t mark)> route;

  const Device* find(int index) const {
    const auto found = std::ranges::find(devices, index, &Device::index);
    return found == devices.end() ? nullptr : &*found;
  }
  std::set<int> overlay_devices() const {
    std::set<int> out;
    for (const Device& device : devices) {
      if (device.role == Device::Role::overlay) out.insert(device.index);
    }
    return out;
  }
  std::set<IpAddr> own_addresses() const {
    std::set<IpAddr> out;
    for (const Device& device : devices)
      out.insert(device.addresses.begin(), device.addresses.end());
    return out;
  }
};

}  // namespace weft::trace
