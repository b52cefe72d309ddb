// SPDX-License-Identifier: Apache-2.0
// Plugs a container's namespace into the bridge and unplugs it. Both are idempotent: an existing
// interface is kept, and a first attach that fails leaves nothing behind.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "base/result.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

struct Link;

struct PodRoute {
  IpNet to;
  // None: on the link. If no address covers it, it gets a route on the link first.
  std::optional<IpAddr> gateway;
};

struct PodLink {
  bool created = false;  // false: the interface was there already
  std::string host_name;
  MacAddr host_mac;
  MacAddr mac;
  int mtu = 0;
};

// Callbacks while an interface is made, so that a caller that is killed at any moment has recorded
// what it made. Either may be empty.
struct PodLinkWitness {
  // The name of the host's end: called before it is made, or when it was found.
  std::function<void(const std::string& host_name)> named;
  // Both ends exist and carry nothing yet. An error removes them.
  std::function<Result<>(const PodLink&)> before_traffic;
};

struct PodLinkSpec {
  std::string netns;   // path
  std::string ifname;  // inside, "eth0"
  // The host's end: host_link_name() of the container.
  std::string host_name;
  std::string bridge = "weave";
  int mtu = 0;  // 0: the bridge's
  std::optional<MacAddr> mac;
  std::vector<IpNet> addresses;
  std::vector<PodRoute> routes;
  bool hairpin = true;
  // Off: the pod sends whole frames with complete checksums. The bridge end of the capture does
  // that for all pods (see bridge_plumbing.h), so pods keep their offloads for fast local traffic.
  bool tx_offload = true;
  PodLinkWitness witness{};
};

// "vethwepl" + the first 7 characters of the container's id. Ids shorter than 7 are used whole;
// characters that a link name may not hold become '-'.
std::string host_link_name(std::string_view container_id);
// The same for the interface that `weave attach` makes, by whom its addresses are held. Another
// last character is possible there, too.
std::string attached_link_name(std::string_view holder);

// refused: the namespace is the caller's own. not_found: no such namespace or bridge. conflict:
// `ifname` is there but is not plugged into our bridge.
Result<PodLink> attach_pod(const PodLinkSpec& spec);

// Deletes the interface; true if it was there. A missing namespace is a success too.
Result<bool> detach_pod(const std::string& netns, std::string_view ifname);
// Removes one address; the interface is deleted with its last one. True if the address was there.
Result<bool> detach_pod_address(const std::string& netns, std::string_view ifname,
                                const IpNet& address);

struct PodInterface {
  std::string name;
  MacAddr mac;
  std::vector<IpNet> addresses;
  IfIndex host_end{};
};
// The interfaces of a namespace whose other end is a port of this host's `bridge`.
// Who visits many namespaces lists the bridge's ports once, and hands them over.
Result<std::vector<PodInterface>> pod_interfaces(const std::string& netns, std::string_view bridge,
                                                 const std::vector<Link>* known_ports = nullptr);

}  // namespace weft::linux_net
