// SPDX-License-Identifier: Apache-2.0
#include "base/json/parse.h"

#include <utility>

namespace weft {

Result<> check_json_limits(std::string_view text, const JsonLimits& limits) {
  if (text.size() > limits.size_max) return Error{Errc::too_large, 0, "is too large"};
  std::size_t depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') quoted = !quoted;
    if (quoted) {
      if (c == '\\') ++i;
      continue;
    }
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && depth > 0) --depth;
    if (depth > limits.depth_max) return Error{Errc::too_large, 0, "is nested too deeply"};
  }
  return {};
}

Result<nlohmann::json> parse_json_object(std::string_view text, const JsonLimits& limits) {
  if (const auto within = check_json_limits(text, limits); !within) return within.error();
  nlohmann::json value = nlohmann::json::parse(text, nullptr, false);
  if (value.is_discarded()) return Error{Errc::bad_value, 0, "is not valid JSON"};
  if (!value.is_object()) return Error{Errc::bad_value, 0, "is not a JSON object"};
  return value;
}

}  // namespace weft
