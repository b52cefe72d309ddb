// SPDX-License-Identifier: Apache-2.0
// Parses JSON from outside, with limits that are checked first: hostile nesting must cost neither
// stack nor time.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/json/json.h"
#include "base/result.h"

namespace weft {

struct JsonLimits {
  std::size_t size_max = 256UL * 1024 * 1024;
  std::size_t depth_max = 100;
};

// An error's text continues a sentence that begins with what was read: "is not valid JSON".
Result<> check_json_limits(std::string_view text, const JsonLimits& limits);
Result<nlohmann::json> parse_json_object(std::string_view text, const JsonLimits& limits = {});

// Any value; one that is_discarded() if the text is invalid or beyond the limits.
template <class Value = nlohmann::json>
Value parse_json(std::string_view text, const JsonLimits& limits = {}) {
  if (!check_json_limits(text, limits)) return Value(Value::value_t::discarded);
  return Value::parse(text, nullptr, false);
}

}  // namespace weft
