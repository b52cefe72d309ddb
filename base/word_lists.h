// SPDX-License-Identifier: Apache-2.0
// Comma-separated lists among words, as in routes and access rules.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"

namespace weft {

// Splits at blanks, except beside a comma: "a, b c" is "a,b" and "c".
inline std::vector<std::string> split_lists(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '\t', ' ');
  std::vector<std::string> out;
  for (const std::string_view word : split(spaced, ' ')) {
    if (word.empty()) continue;
    if (out.empty() || (!out.back().ends_with(',') && !word.starts_with(','))) out.emplace_back();
    out.back() += word;
  }
  return out;
}

}  // namespace weft
