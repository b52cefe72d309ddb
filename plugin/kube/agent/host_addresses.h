// SPDX-License-Identifier: Apache-2.0
// The IP addresses of this host: a node that has one of them is this one.
#pragma once

#include <set>

#include "base/ip_addr.h"

namespace weft::kube {

std::set<IpAddr> host_addresses();

}  // namespace weft::kube
