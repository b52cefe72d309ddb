// SPDX-License-Identifier: Apache-2.0
// The size limits of GSO packets on containers' veth pairs (`ip link set gso_max_size`). TCP sends
// no larger packets, and the kernel segments any other packet that exceeds a device's limit.
#pragma once

#include <cstdint>
#include <optional>

#include "router/host/linux/link.h"

namespace weft::linux_net {

inline constexpr std::uint32_t kDefaultGsoLimit = 65536;

struct GsoLimits {
  std::uint32_t general = 0;
  std::optional<std::uint32_t> ipv4;  // from Linux 6.3; `general` then holds for the rest
};

Result<GsoLimits> gso_limits(Netlink& nl, IfIndex link);
// Of the container's end, given the host's.
Result<GsoLimits> peer_gso_limits(Netlink& nl, const Link& port);
// For both families.
Result<> set_gso_limit(Netlink& nl, IfIndex link, std::uint32_t size);

// The limit at which the segments of a container's TCP packet just fill one of swift's UDP GSO
// batches. With the default, each packet needs a second, almost empty batch.
std::uint32_t batch_gso_limit(int mtu);

// Whether the container's end has an address. If not, its frames may be read by a network stack in
// user space, such as gVisor's.
Result<bool> peer_has_address(Netlink& nl, const Link& port);

}  // namespace weft::linux_net
