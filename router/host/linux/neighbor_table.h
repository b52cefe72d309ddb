// SPDX-License-Identifier: Apache-2.0
// The statistics of the kernel's neighbor (ARP, NDP) table, which all namespaces share.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ip_addr.h"

namespace weft::linux_net {

// How often the table was full since boot. Unlike /proc/net/stat, netlink also tells a container.
std::optional<std::uint64_t> neighbor_table_overflows(Family family);

}  // namespace weft::linux_net
