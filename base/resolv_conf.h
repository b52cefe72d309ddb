// SPDX-License-Identifier: Apache-2.0
// What a resolv.conf says (resolv.conf(5)). Lines may end with LF, CR LF or CR.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace weft {

// The addresses, of any family, as they are written there.
std::vector<std::string_view> name_servers_in(std::string_view resolv_conf);

// How a resolver completes names.
struct SearchRules {
  std::vector<std::string> domains;  // without a final dot
  std::vector<std::string> options;  // such as "ndots:2"
  friend bool operator==(const SearchRules&, const SearchRules&) = default;
};
SearchRules search_rules_in(std::string_view resolv_conf);
bool sets_ndots(const std::vector<std::string>& options);

}  // namespace weft
