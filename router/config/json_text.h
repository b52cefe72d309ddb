// SPDX-License-Identifier: Apache-2.0
// Changes single members of a JSON object that people write (RFC 8259). All else stays byte for
// byte: order, indentation, line ends and byte-order mark.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/json.h"
#include "base/result.h"

namespace weft::config {

class JsonText {
 public:
  // Takes the bytes of a file; nothing but blanks counts as an object without members. An error
  // begins with the line: "line 3: …".
  static Result<JsonText, Failure> parse(std::string_view bytes);

  const nlohmann::json& values() const { return values_; }
  void set(const std::string& key, const nlohmann::json& value);
  void remove(const std::string& key);
  std::string bytes() const { return mark_ + text_; }

 private:
  struct Member {
    std::string key;
    std::size_t begin = 0, value = 0, end = 0;  // places in the text; the end is behind the value
  };
  std::vector<Member> members() const;
  void add_first(const std::string& member);

  std::string mark_, text_;
  nlohmann::json values_ = nlohmann::json::object();
};

}  // namespace weft::config
