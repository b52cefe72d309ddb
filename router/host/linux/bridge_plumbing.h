// SPDX-License-Identifier: Apache-2.0
// The bridge that pods are plugged into, and its port to the data plane. That port is the TAP
// device, pods → bridge → vethwe-tap → us; or a veth pair, pods → bridge → vethwe-bridge →
// vethwe-pcap → us; or a VXLAN device whose programs forward in the kernel, pods → bridge →
// vethwe-bridge → UDP, and pass the rest up → vethwe-user → us. Adopts what an earlier run left, so
// a restart disturbs nobody; repairs leftovers; refuses a setup that it does not understand.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/peer_name.h"
#include "router/host/linux/link.h"

namespace weft::linux_net {

inline constexpr std::string_view kBridgeEnd = "vethwe-bridge";
inline constexpr std::string_view kCaptureEnd = "vethwe-pcap";
// With the kernel path kBridgeEnd is a VXLAN device, and this is the TAP device behind it.
inline constexpr std::string_view kUserEnd = "vethwe-user";
// The TAP device for frames between other hosts that the kernel cannot relay.
inline constexpr std::string_view kRelayEnd = "vethwe-relay";
// Alias of a bridge that we made, which distinguishes it from one that Weave made.
inline constexpr std::string_view kOurAlias = "weft";

// The port that is plugged in; the others are not.
enum class CapturePort { pair, tap, kernel };

struct BridgeSpec {
  std::string bridge = "weave";
  PeerName name;  // becomes the bridge's MAC
  int mtu_if_new = 1376;
  std::optional<int> mtu;  // set by the operator: also for an adopted bridge
  CapturePort capture = CapturePort::pair;
};

struct BridgeState {
  Link bridge;
  bool created = false;          // false: adopted
  std::vector<IpNet> addresses;  // the bridge's: exposed by an earlier run
};

// The bridge as found before any change: the daemon takes its name from a bridge that Weave made.
// nullopt: no bridge.
struct FoundBridge {
  Link link;
  bool ours = false;  // made by Weft
};
Result<std::optional<FoundBridge>> find_bridge(Netlink& nl, std::string_view bridge);

// Makes or adopts bridge and port, up and ready to capture; works on the calling thread's
// namespace. A bridge of ours that has another name is renamed, so that pods keep theirs. A TAP
// device must exist already, opened by its reader (tap.h); unwanted ones are deleted. conflict:
// another interface has one of the names; the text recommends `weave reset`.
Result<BridgeState> ensure_bridge(const BridgeSpec& spec);

// Makes the VXLAN device of the kernel path, not yet plugged in, for this UDP port on all hosts.
// Deletes a pair that has its name: a capture pair, or that of Weave's fast data path. For
// `before_replacing` see VxlanSpec.
Result<Link> ensure_kernel_port(Netlink& nl, std::uint16_t udp_port,
                                std::function<void(const Link& old)> before_replacing = {});
// Its programs go with it. Absent is a success.
Result<> remove_kernel_port(Netlink& nl);

// Removes the bridge, whatever its name if we made it, the pair, the TAP device and every pod's
// host end (`weave reset`). Absent is a success.
Result<> remove_bridge(std::string_view bridge);

// True if this is the host's end of a container's interface.
bool is_pod_end(const Link& link);
// Plugs it into the bridge and sets it up.
Result<> plug_in_pod_end(Netlink& nl, const Link& end, IfIndex bridge, bool hairpin);

// Gives the bridge an address and announces it, or takes it away. False: nothing to do.
Result<bool> add_bridge_address(std::string_view bridge, const IpNet& address);
Result<bool> delete_bridge_address(std::string_view bridge, const IpNet& address);

}  // namespace weft::linux_net
