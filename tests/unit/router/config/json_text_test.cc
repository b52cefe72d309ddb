// SPDX-License-Identifier: Apache-2.0
#include "router/config/json_text.h"

#include <doctest/doctest.h>

using namespace weft::config;
using nlohmann::json;

namespace {

JsonText parsed(std::string_view bytes) {
  auto out = JsonText::parse(bytes);
  if (!out) FAIL(out.error().text);
  return std::move(*out);
}

std::string refused(std::string_view bytes) {
  const auto out = JsonText::parse(bytes);
  REQUIRE(out.has_error());
  return out.error().text;
}

std::string with_dns(std::string_view bytes) {
  JsonText text = parsed(bytes);
  text.set("dns", {"10.40.0.1", "192.0.2.1"});
  return text.bytes();
}

}  // namespace

TEST_CASE("json text: set: a new member has the form of the others, which stay as they are") {
  CHECK(with_dns("{\n    \"mtu\" : 1400,\n    \"debug\":true\n}\n") ==
        "{\n    \"mtu\" : 1400,\n    \"debug\":true,\n    \"dns\": [\"10.40.0.1\", "
        "\"192.0.2.1\"]\n}\n");
  CHECK(with_dns("{\"a\": {\"dns\": [1, {}]}, \"b\": \"}\\\"{\"}") ==
        "{\"a\": {\"dns\": [1, {}]}, \"b\": \"}\\\"{\", \"dns\": [\"10.40.0.1\", \"192.0.2.1\"]}");
  CHECK(with_dns("{\r\n\t\"a\": 1\r\n}\r\n  ") ==
        "{\r\n\t\"a\": 1,\r\n\t\"dns\": [\"10.40.0.1\", \"192.0.2.1\"]\r\n}\r\n  ");
}

TEST_CASE("json text: set: a member that is there changes in its place") {
  CHECK(with_dns("{ \"dns\" :[ \"1.1.1.1\" ] , \"a\": 1 }") ==
        "{ \"dns\" :[\"10.40.0.1\", \"192.0.2.1\"] , \"a\": 1 }");
  // Readers take the last one.
  CHECK(with_dns("{\"dns\": 1, \"dns\": 2}") ==
        "{\"dns\": 1, \"dns\": [\"10.40.0.1\", \"192.0.2.1\"]}");
}

TEST_CASE("json text: nothing, blanks and empty objects become an object; a mark stays") {
  const std::string whole = "{\n  \"dns\": [\"10.40.0.1\", \"192.0.2.1\"]\n}";
  CHECK(with_dns("") == whole + "\n");
  CHECK(with_dns(" \n\n") == whole + "\n");
  CHECK(with_dns("{ }\n") == whole + "\n");
  CHECK(with_dns("\xEF\xBB\xBF{}") == "\xEF\xBB\xBF" + whole);
}

TEST_CASE("json text: remove: what was set goes without a trace") {
  for (const std::string before : {"{\n  \"a\": 1\n}\n", "{\"a\":1}",
                                   "{\r\n\t\"a\": [1,\r\n2]\r\n}", "{\"b\": {}, \"a\": \",\"}"}) {
    JsonText text = parsed(before);
    text.set("dns", {"x"});
    CHECK(text.bytes() != before);
    text.remove("dns");
    CHECK(text.bytes() == before);
    CHECK_FALSE(text.values().contains("dns"));
  }
  JsonText only = parsed("{\n  \"a\": 1\n}\n");
  only.remove("a");
  CHECK(only.bytes() == "{}\n");
  JsonText first = parsed("{\"a\": 1, \"b\": 2, \"a\": 3}");
  first.remove("a");
  CHECK(first.bytes() == "{\"b\": 2}");
  first.remove("none");
  CHECK(first.bytes() == "{\"b\": 2}");
}

TEST_CASE("json text: a file that is broken is refused with its line and the reason") {
  const std::string comma = refused("{\n  \"a\": 1,\n}\n");
  CHECK(comma.starts_with("line 3: "));
  CHECK(comma.find("json.exception") == std::string::npos);
  CHECK(refused("{\"a\": 1").starts_with("line 1: "));
  CHECK(refused("# words\n{}").starts_with("line 1: "));
  CHECK(refused("[1]").starts_with("line 1: "));
  CHECK(refused("{\"a\": \"\xE9\"}").starts_with("line 1: "));
  CHECK(refused(std::string_view("\xFF\xFE{\0}\0", 6)).find("UTF-8") != std::string::npos);
}
