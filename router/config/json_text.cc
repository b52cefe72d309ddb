// SPDX-License-Identifier: Apache-2.0
#include "router/config/json_text.h"

#include <algorithm>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/config/text_file.h"

namespace weft::config {
namespace {

using nlohmann::json;

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";
constexpr std::string_view kJsonBlanks = " \t\r\n";

// "[json.exception.parse_error.101] parse error at line 3, column 5: syntax error …"
std::string reason_in(const std::string& what) {
  const std::size_t place = what.find("column ");
  const std::size_t at = what.find(": ", place == std::string::npos ? 0 : place);
  return at == std::string::npos ? what : what.substr(at + 2);
}

std::string at_json_line(std::string_view text, std::size_t byte, const std::string& reason) {
  const auto end = text.begin() + static_cast<std::ptrdiff_t>(std::min(byte, text.size()));
  return "line " + std::to_string(1 + std::count(text.begin(), end, '\n')) + ": " + reason;
}

// Behind the closing quote.
std::size_t end_of_string(std::string_view text, std::size_t quote) {
  std::size_t at = quote + 1;
  while (text[at] != '"')
    at += text[at] == '\\' ? 2 : 1;
  return at + 1;
}

std::string_view json_line_end(std::string_view text) {
  return text.contains("\r\n") ? "\r\n" : "\n";
}

// Lists as people write them: ["a", "b"].
std::string json_text_of(const json& value) {
  if (!value.is_array()) return dump_json(value);
  std::vector<std::string> parts;
  for (const json& part : value)
    parts.push_back(dump_json(part));
  return "[" + join(parts, ", ") + "]";
}

}  // namespace

Result<JsonText, Failure> JsonText::parse(std::string_view bytes) {
  const ByteOrderMark mark = byte_order_mark(bytes);
  if (mark != ByteOrderMark::none && mark != ByteOrderMark::utf8) {
    return Failure{"line 1: it is in UTF-16; save it as UTF-8"};
  }
  JsonText out;
  if (mark == ByteOrderMark::utf8) out.mark_ = kUtf8Mark;
  out.text_ = bytes.substr(out.mark_.size());
  if (out.text_.find_first_not_of(kJsonBlanks) == std::string::npos) return out;
  if (const auto within = check_json_limits(out.text_, {}); !within)
    return Failure{"line 1: it " + to_string(within.error())};
  try {
    out.values_ = json::parse(out.text_);
  } catch (const json::parse_error& error) {
    return Failure{
        at_json_line(out.text_, error.byte == 0 ? 0 : error.byte - 1, reason_in(error.what()))};
  } catch (const json::exception& error) {  // a number that is too large
    return Failure{"line 1: " + reason_in(error.what())};
  }
  if (!out.values_.is_object()) return Failure{"line 1: it does not begin with {"};
  return out;
}

// The text is valid, so brackets and quotes are enough to find the way.
std::vector<JsonText::Member> JsonText::members() const {
  std::vector<Member> out;
  std::size_t depth = 0;
  bool expects_key = false;
  for (std::size_t at = 0; at < text_.size(); ++at) {
    const char c = text_[at];
    std::size_t end = at + 1;
    if (c == '"') end = end_of_string(text_, at);
    if (c == '"' && depth == 1 && expects_key) {
      const std::string key = json::parse(text_.substr(at, end - at)).get<std::string>();
      out.push_back({.key = key, .begin = at, .value = 0, .end = end});
      expects_key = false;
    } else if (c == '{' || c == '[') {
      expects_key = ++depth == 1;
    } else if (c == '}' || c == ']') {
      if (--depth == 0) break;
      out.back().end = end;
    } else if (c == ',' && depth == 1) {
      expects_key = true;
    } else if (c == ':' && depth == 1) {
      out.back().value = text_.find_first_not_of(kJsonBlanks, end);
    } else if (depth > 0 && !kJsonBlanks.contains(c)) {
      out.back().end = end;
    }
    at = end - 1;
  }
  return out;
}

void JsonText::set(const std::string& key, const json& value) {
  const std::vector<Member> known = members();
  // Of two with one key the last counts.
  const auto old = std::find_if(known.rbegin(), known.rend(),
                                [&key](const Member& member) { return member.key == key; });
  const std::string member = dump_json(json(key)) + ": " + json_text_of(value);
  if (old != known.rend()) {
    text_.replace(old->value, old->end - old->value, json_text_of(value));
  } else if (known.empty()) {
    add_first(member);
  } else {
    // What stands before the first one: a line end and its indentation, or nothing.
    const std::size_t open = text_.find('{') + 1;
    const std::string gap = text_.substr(open, known.front().begin - open);
    const std::size_t line = gap.rfind('\n');
    const std::string before =
        line == std::string::npos ? " " : std::string(json_line_end(text_)) + gap.substr(line + 1);
    text_.insert(known.back().end, "," + before + member);
  }
  values_[key] = value;
}

void JsonText::add_first(const std::string& member) {
  const std::string end(json_line_end(text_));
  const std::size_t open = text_.find('{');
  if (open == std::string::npos) {
    text_ = "{" + end + "  " + member + end + "}" + end;
    return;
  }
  text_.replace(open + 1, text_.find('}', open) - open - 1, end + "  " + member + end);
}

void JsonText::remove(const std::string& key) {
  for (;;) {
    const std::vector<Member> known = members();
    const auto found = std::find_if(known.begin(), known.end(),
                                    [&key](const Member& member) { return member.key == key; });
    if (found == known.end()) break;
    const std::size_t nth = static_cast<std::size_t>(found - known.begin());
    std::size_t begin = found->begin;
    std::size_t end = found->end;
    if (nth + 1 < known.size()) {
      end = known[nth + 1].begin;
    } else if (nth > 0) {
      begin = known[nth - 1].end;
    } else {
      begin = text_.find('{') + 1;
      end = text_.find_first_not_of(kJsonBlanks, end);
    }
    text_.erase(begin, end - begin);
  }
  values_.erase(key);
}

}  // namespace weft::config
