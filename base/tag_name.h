// SPDX-License-Identifier: Apache-2.0
// Tags of hosts, which access rules and routes write as tag:NAME.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace weft {

using Tags = std::set<std::string, std::less<>>;  // without the prefix
inline constexpr std::string_view kTagPrefix = "tag:";
inline constexpr std::size_t kTagsMax = 16;  // of one host
inline constexpr std::size_t kTagSizeMax = 32;
inline constexpr std::string_view kTagForm =
    "a tag has 1 to 32 lowercase letters, digits or hyphens";

inline bool is_tag_name(std::string_view name) {
  return !name.empty() && name.size() <= kTagSizeMax &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

// "web" for "tag:web"; empty for any other form.
inline std::string_view tag_in(std::string_view word) {
  if (!word.starts_with(kTagPrefix)) return {};
  word.remove_prefix(kTagPrefix.size());
  return is_tag_name(word) ? word : std::string_view();
}

inline std::string tag_word(std::string_view name) {
  return std::string(kTagPrefix).append(name);
}

}  // namespace weft
