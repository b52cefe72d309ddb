// SPDX-License-Identifier: Apache-2.0
// The host's own DNS servers, for containers that ask weaver first: who goes on with the next
// server finds other names also while weaver is away.
#pragma once

#include <string_view>
#include <vector>

#include "base/ip.h"
#include "base/resolv_conf.h"

namespace weft::host_servers {

// With weaver's there are three, and nobody asks more.
inline constexpr std::size_t kServersMax = 2;

// Those of a resolv.conf but the ones on the host's loopback, which no container reaches.
std::vector<Ipv4Addr> parse(std::string_view resolv_conf);
// Those of this host.
std::vector<Ipv4Addr> read();
SearchRules search_rules();

}  // namespace weft::host_servers
