// SPDX-License-Identifier: Apache-2.0
// Reads the devices and routes of the calling thread's network namespace.
#pragma once

#include <string>

#include "base/result.h"
#include "router/host/linux/netlink.h"
#include "router/trace/core/surroundings.h"

namespace weft::trace {

// The result looks routes up with `nl`, and must be used in the same namespace.
Result<Surroundings> read_surroundings(linux_net::Netlink& nl, const std::string& bridge);

// Says which setting keeps the device from forwarding; empty if none does.
std::string why_not_forwarding(const std::string& device, Family family);

}  // namespace weft::trace
