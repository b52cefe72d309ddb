// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "base/json/parse.h"

using namespace weft;

TEST_CASE("json: limits are inclusive, and brackets in strings do not count") {
  constexpr JsonLimits kSmall{.size_max = 20, .depth_max = 2};
  const std::string quoted = R"({"a":["\"[[[[[[[["]})";
  REQUIRE(quoted.size() == kSmall.size_max);
  CHECK(parse_json_object(quoted, kSmall).has_value());
  CHECK(parse_json_object(quoted + " ", kSmall).error().code == Errc::too_large);
  CHECK(parse_json_object(R"({"a":[[]]})", kSmall).error().code == Errc::too_large);
  CHECK(parse_json(std::string(100'000, '[') + std::string(100'000, ']')).is_discarded());
}

TEST_CASE("json: only parse_json accepts values that are not objects") {
  CHECK(parse_json("[1]").is_array());
  CHECK(parse_json_object("[1]").error().code == Errc::bad_value);
  CHECK(parse_json_object("{").error().code == Errc::bad_value);
}
