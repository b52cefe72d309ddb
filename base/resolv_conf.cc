// SPDX-License-Identifier: Apache-2.0
#include "base/resolv_conf.h"

#include <algorithm>

namespace weft {
namespace {

using ResolverWords = std::vector<std::string_view>;

// The words of each line that has a keyword and a value.
std::vector<ResolverWords> resolver_lines(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<ResolverWords> out;
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line = line.substr(0, line.find_first_of("#;"));
    ResolverWords words;
    while (!line.empty()) {
      const std::string_view word = line.substr(0, line.find_first_of(" \t"));
      line.remove_prefix(std::min(word.size() + 1, line.size()));
      // As for the C library, the keyword of an indented line is empty.
      if (!word.empty() || words.empty()) words.push_back(word);
    }
    if (words.size() > 1) out.push_back(std::move(words));
  }
  return out;
}

}  // namespace

std::vector<std::string_view> name_servers_in(std::string_view resolv_conf) {
  std::vector<std::string_view> out;
  for (const ResolverWords& words : resolver_lines(resolv_conf))
    if (words[0] == "nameserver") out.push_back(words[1]);
  return out;
}

SearchRules search_rules_in(std::string_view resolv_conf) {
  SearchRules out;
  for (const ResolverWords& words : resolver_lines(resolv_conf)) {
    const bool lists_domains = words[0] == "search" || words[0] == "domain";
    if (lists_domains) out.domains.clear();  // the last such line counts
    for (std::size_t i = 1; i < words.size(); ++i) {
      const std::string_view domain = words[i].substr(0, words[i].find_last_not_of('.') + 1);
      if (lists_domains && !domain.empty()) out.domains.emplace_back(domain);
      if (words[0] == "options") out.options.emplace_back(words[i]);
    }
  }
  return out;
}

bool sets_ndots(const std::vector<std::string>& options) {
  return std::ranges::any_of(options,
                             [](const std::string& one) { return one.contains("ndots:"); });
}

}  // namespace weft
