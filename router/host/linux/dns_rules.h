// SPDX-License-Identifier: Apache-2.0
// nftables rules for the DNS queries of Docker's containers. They count queries before and after
// other firewalls, which shows when one of these drops them. And they can redirect queries from
// Docker's fallback servers to weaver: musl asks all servers at once and takes the first answer,
// also if that says that a mesh name does not exist. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ip.h"

namespace weft::linux_net {

inline constexpr std::string_view kDnsTable = "weft-dns";
inline constexpr std::string_view kDnsArrivedChain = "arrived", kDnsPassedChain = "passed";

struct DnsRules {
  Ipv4Addr server;
  std::vector<std::string> bridges;  // from which queries are counted
  Cidr redirected_clients;
  std::vector<Ipv4Addr> redirected_servers;
  friend bool operator==(const DnsRules&, const DnsRules&) = default;
};

// Whether an interface name can stand in a rule as it is.
bool is_plain_name(std::string_view bridge);

// The commands that replace the table.
std::string render_dns_rules(const DnsRules& rules);
// The redirection ends after 25 s unless these commands renew it: while weaver is down, the
// fallback servers have to answer. Empty: nothing is redirected.
std::string render_dns_renewal(const DnsRules& rules);

}  // namespace weft::linux_net
