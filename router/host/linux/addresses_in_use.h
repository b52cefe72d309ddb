// SPDX-License-Identifier: Apache-2.0
// Scans the host's network namespaces for the addresses that are in use, independent of any table.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/ip.h"
#include "base/result.h"

namespace weft::linux_net {

// Every network namespace that a process uses or that is mounted under /run/netns, by inode;
// mounted ones with that path. Our own is left out.
std::map<unsigned long, std::string> all_namespaces();
// Runs `work`, in another thread if it would enter namespaces itself, and waits. While its main
// thread is in a namespace, `ip netns pids` lists a process, and scripts that delete the namespace
// kill it.
void inspect_namespaces(const std::function<void()>& work);
// Calls `visit` in that way with the path of each.
void visit_namespaces(const std::function<void(const std::string&)>& visit);

struct AddressInUse {
  Cidr address;           // of IPv6: the number in it (base/address_mapping.h)
  std::string netns;      // path; empty: this one
  std::string interface;  // empty if it is not plugged into the bridge
  bool plugged = false;   // its interface's other end is a port of the bridge here
  // Docker numbers the two families of an interface independently.
  bool as_ipv4 = true, as_ipv6 = false;
};

struct AddressesInUse {
  std::vector<AddressInUse> addresses;
  // Ports of the bridge whose other end is in a namespace that we cannot see, for instance if we
  // run in a container with a PID namespace of its own. The list of addresses is then incomplete.
  std::size_t ports_unseen = 0;
  std::size_t bare = 0;  // interfaces that are plugged into the bridge and have no address
};

// All addresses of all namespaces except loopback's. A namespace that disappears meanwhile is
// skipped.
// not_found: no such bridge.
Result<AddressesInUse> find_addresses_in_use(const std::string& bridge);

}  // namespace weft::linux_net
