// SPDX-License-Identifier: Apache-2.0
#include "gossip/coalesce.h"

#include <doctest/doctest.h>

namespace weft::gossip::coalesce_test {
namespace {

Send send_of(std::uint64_t link, std::string_view text) {
  return {LinkId{link}, to_bytes(as_bytes(text))};
}

TEST_CASE("coalesce: a link gets one write before it is closed, and routes are copied once") {
  Effects effects;
  effects.emplace_back(send_of(1, "a"));
  effects.emplace_back(RoutesChanged{});
  effects.emplace_back(send_of(2, "x"));
  effects.emplace_back(send_of(1, "b"));
  effects.emplace_back(Close{LinkId{1}});
  effects.emplace_back(RoutesChanged{});
  effects.emplace_back(send_of(2, "y"));
  coalesce(effects);
  REQUIRE(effects.size() == 4);
  CHECK(as_text(std::get<Send>(effects[0]).bytes) == "ab");
  CHECK(as_text(std::get<Send>(effects[1]).bytes) == "xy");
  CHECK(std::holds_alternative<Close>(effects[2]));
  CHECK(std::holds_alternative<RoutesChanged>(effects[3]));
}

}  // namespace
}  // namespace weft::gossip::coalesce_test
