// SPDX-License-Identifier: Apache-2.0
// What a stub resolver does with a name (resolv.conf(5), hosts(5), RFC 1035).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/resolv_conf.h"

namespace weft::trace {

inline constexpr std::size_t kAnswerRecordsMax = 256;

// In the order in which they are queried, each with its final dot.
std::vector<std::string> names_to_query(const std::string& name, const SearchRules& search);

std::vector<IpAddr> addresses_in_hosts_file(std::string_view text, std::string_view name);

// The variable that makes HTTP clients send their requests for this name to a proxy, if any. Each
// entry of `environment` ends with a null byte.
std::string proxy_variable_for(std::string_view environment, std::string_view name);

// For the addresses of one family. `name` is one of names_to_query().
Bytes write_dns_query(std::uint16_t id, std::string_view name, Family family);

struct DnsAnswer {
  bool failed = false;  // the server could not, or would not, look it up
  std::vector<IpAddr> addresses{};
};
// A truncated answer has the addresses before the cut.
DnsAnswer parse_dns_answer(ByteView message);

}  // namespace weft::trace
