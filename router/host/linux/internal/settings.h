// SPDX-License-Identifier: Apache-2.0
// Kernel settings of the interfaces that we make.
#pragma once

#include <string_view>

#include "base/result.h"

namespace weft::linux_net {

// Call before a link goes up: a neighbour on the overlay must not give it IPv6 routes.
Result<> refuse_router_advertisements(std::string_view link);
// Makes the host notice within seconds that an address has moved to another pod.
Result<> quicken_arp(std::string_view link);
// Whether the kernel will give the link the IPv6 address link_local_of(mac), if IPv6 is enabled.
bool derives_link_local_from_mac(std::string_view link);

// For a link that gets IPv6 addresses from us: IPv6 is on whatever image or runtime say, addresses
// can be used at once and outlive the link's going down, and the link-local one is the MAC's.
Result<> enable_ipv6(std::string_view link);
// Keeps the kernel from deleting a subnet's other addresses with its first one.
Result<> keep_other_addresses(std::string_view link);

}  // namespace weft::linux_net
