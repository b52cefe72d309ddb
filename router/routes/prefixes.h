// SPDX-License-Identifier: Apache-2.0
// Sets of addresses, as lists of prefixes.
#pragma once

#include <vector>

#include "base/ip_addr.h"

namespace weft::routes {

bool covers(const IpNet& outer, const IpNet& inner);
bool any_contains(const std::vector<IpNet>& nets, const IpAddr& address);
// `prefix` without the holes, as the fewest prefixes.
std::vector<IpNet> subtract(const IpNet& prefix, const std::vector<IpNet>& holes);
// Sorted, and without those that another one covers.
std::vector<IpNet> outermost(std::vector<IpNet> nets);

}  // namespace weft::routes
