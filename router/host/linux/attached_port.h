// SPDX-License-Identifier: Apache-2.0
// The addresses that `weave attach` has given to a container. They are kept in the alias of its
// bridge port, which the container cannot change and which ends with the container.
#pragma once

#include <optional>
#include <set>

#include "base/ip_addr.h"
#include "router/host/linux/link.h"

namespace weft::linux_net {

// Nothing for another port.
std::optional<std::set<IpAddr>> attached_addresses(const Link& port);
// too_large: it has recorded as many as fit.
Result<> record_attached_addresses(Netlink& nl, IfIndex port, const std::set<IpAddr>& addresses);

}  // namespace weft::linux_net
