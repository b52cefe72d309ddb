// SPDX-License-Identifier: Apache-2.0
// The pods' default gateway: the bridge's address, as the kernel has it.
#pragma once

#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::kube {

// False also if that cannot be determined, or there is no bridge, which weaver restores itself.
bool bridge_lacks(const std::string& bridge, const IpNet& address);
// Removes the addresses within `ranges`, but no link-local one. A missing bridge is no error.
Result<> remove_bridge_addresses(const std::string& bridge, const std::vector<IpNet>& ranges);

}  // namespace weft::kube
