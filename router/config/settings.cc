// SPDX-License-Identifier: Apache-2.0
#include "router/config/settings.h"

#include <algorithm>
#include <array>
#include <optional>

#include "base/os/file.h"
#include "base/text.h"
#include "router/config/file_access.h"
#include "router/config/suggestion.h"
#include "router/config/text_file.h"

namespace weft::config {
namespace {

constexpr std::string_view kBlanks = " \t\v\f\r";
constexpr std::size_t kShownMax = 40;  // of a word, in messages

bool is_blank(char c) {
  return kBlanks.contains(c);
}

bool begins_comment(char c) {
  return c == '#' || c == ';';
}

bool is_quote(char c) {
  return c == '"' || c == '\'';
}

// A word of the file for a message: short, and without control characters.
std::string shown(std::string_view word) {
  std::string out;
  for (char c : word.substr(0, kShownMax))
    out += static_cast<unsigned char>(c) < 0x20 || c == 0x7f ? '?' : c;
  return "'" + out + (word.size() > kShownMax ? "…'" : "'");
}

// Lines end with LF, CR LF or, as on old Macs, CR.
std::vector<std::string_view> lines_of(std::string_view text) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    out.push_back(text.substr(0, end));
    text.remove_prefix(end);
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(text.size(), 1));
  }
  return out;
}

// "Conn_Limit", "--conn-limit" and "\"conn-limit\"" are all conn-limit.
std::string canonical(std::string_view written) {
  if (written.size() > 1 && is_quote(written.front()) && written.front() == written.back()) {
    written = written.substr(1, written.size() - 2);
  }
  written.remove_prefix(std::min(written.find_first_not_of('-'), written.size()));
  std::string out(written);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if (c == '_') c = '-';
  }
  return out;
}

std::string example(const std::string& name, Kind kind) {
  switch (kind) {
    case Kind::flag:
      return name + " = true";
    case Kind::number:
      return name + " = 1";
    case Kind::words:
    case Kind::lines:
      return name + " = [\"one\", \"two\"]";
    case Kind::text:
    case Kind::secret:
    case Kind::texts:
      break;
  }
  return name + " = \"text\"";
}

// Removes a quoted text from the start of `rest`; nothing if the quote is not closed. A backslash
// escapes a quote, unless only that quote can close the text; else it is an ordinary character.
std::optional<std::string> take_quoted(std::string_view& rest) {
  const char quote = rest.front();
  std::size_t end = rest.find(quote, 1), escaped = std::string_view::npos;
  while (end != std::string_view::npos && rest[end - 1] == '\\') {
    escaped = end;
    end = rest.find(quote, end + 1);
  }
  if (end == std::string_view::npos) end = escaped;
  if (end == std::string_view::npos) return std::nullopt;
  std::string out;
  for (std::size_t i = 1; i < end; ++i) {
    const bool escapes = rest[i] == '\\' && i + 1 < end && rest[i + 1] == quote;
    if (!escapes) out += rest[i];
  }
  rest.remove_prefix(end + 1);
  return out;
}

// Typographic quotes, as word processors insert them, are not quotes here, which users do not see.
bool has_typographic_quote(std::string_view value) {
  constexpr std::array<std::string_view, 5> kQuotes{"“", "”", "„", "‘", "’"};
  return std::any_of(kQuotes.begin(), kQuotes.end(),
                     [value](std::string_view quote) { return value.starts_with(quote); });
}

// The end of an unquoted item. In a text a comment begins only after a blank.
std::size_t item_end(std::string_view rest, Kind kind, bool bracketed) {
  std::size_t i = 1;
  for (; i < rest.size(); ++i) {
    if (rest[i] == ',' || (rest[i] == ']' && bracketed)) break;
    if (begins_comment(rest[i]) && (kind == Kind::words || is_blank(rest[i - 1]))) break;
  }
  return i;
}

class Parser {
 public:
  Parser(std::string_view text, const Vocabulary& vocabulary)
      : lines_(lines_of(text)), vocabulary_(vocabulary) {}

  Result<Settings, Failure> run() {
    for (at_ = 0; at_ < lines_.size(); ++at_) {
      begun_ = at_;
      if (const auto read = read_line(); !read) return Failure{at(begun_) + read.error().text};
    }
    return std::move(out_);
  }

 private:
  static std::string at(std::size_t line) { return "line " + std::to_string(line + 1) + ": "; }

  Result<void, Failure> read_line();
  Result<void, Failure> read_heading(std::string_view line) const;
  Result<void, Failure> unknown(std::string_view written, const std::string& name) const;
  Result<void, Failure> read_value(Setting& into, Kind kind, std::string_view rest);
  Result<void, Failure> read_quoted(Setting& into, Kind kind, std::string_view rest);
  Result<void, Failure> read_bare_text(Setting& into, Kind kind, std::string_view rest);
  Result<void, Failure> read_items(Setting& into, Kind kind, std::string_view rest, bool bracketed);
  Result<void, Failure> take_item(Setting& into, Kind kind, std::string_view& rest, bool bracketed);
  void look_at_semicolon(const Setting& into, std::string_view rest);
  static Result<void, Failure> check_end(const Setting& setting, Kind kind, std::string_view rest);
  static Result<void, Failure> settle(Setting& setting, Kind kind);
  void look_over(const Setting& setting, Kind kind);
  void add(Setting setting, Kind kind);

  std::vector<std::string_view> lines_;
  const Vocabulary& vocabulary_;
  std::size_t at_ = 0;     // the line that is read
  std::size_t begun_ = 0;  // the line on which its setting began
  Settings out_;
};

Result<void, Failure> Parser::read_line() {
  const std::string_view line = lines_[at_];
  const std::string_view visible = trim_invisible(line);
  if (visible.empty() || begins_comment(visible.front())) return {};
  if (visible.front() == '[') return read_heading(visible);
  const std::size_t end = std::min(line.find_first_of("=#;"), line.size());
  const std::string_view written = trim_invisible(line.substr(0, end));
  const std::string name = canonical(written);
  const auto known = vocabulary_.kinds.find(name);
  const bool passed_over = known == vocabulary_.kinds.end() && vocabulary_.others_allowed;
  if (known == vocabulary_.kinds.end() && !passed_over) return unknown(written, name);
  const Kind kind = passed_over ? Kind::texts : known->second;
  const bool has_value = end < line.size() && line[end] == '=';
  if (!has_value && kind != Kind::flag) {
    if (passed_over) return {};
    return Failure{name + " has no value: write " + example(name, kind)};
  }
  Setting setting{.name = name, .line = at_ + 1, .values = {}};
  const std::size_t warnings = out_.warnings.size();
  auto read = has_value ? read_value(setting, kind, line.substr(end + 1)) : Result<void, Failure>();
  if (passed_over) {
    out_.warnings.resize(warnings);
    return {};
  }
  if (!has_value) setting.values = {"true"};
  if (read) read = settle(setting, kind);
  if (!read) return read;
  look_over(setting, kind);
  add(std::move(setting), kind);
  return {};
}

// Accepts [default] and [weaver], as INI files sometimes have them. Any other heading would suggest
// that the lines below it apply to some hosts or purposes only.
Result<void, Failure> Parser::read_heading(std::string_view line) const {
  std::string_view name = trim_invisible(line.substr(0, line.find_first_of("#;")));
  while (name.starts_with('[') && name.ends_with(']'))
    name = trim_invisible(name.substr(1, name.size() - 2));
  const std::string heading = canonical(name);
  if (heading == "default" || heading == "weaver" || vocabulary_.others_allowed) {
    return {};
  }
  return Failure{shown(line) + " is a heading, and this file has no sections: leave the line out"};
}

Result<void, Failure> Parser::unknown(std::string_view written, const std::string& name) const {
  const std::string_view first = written.substr(0, written.find_first_of(" \t:"));
  if (auto known = vocabulary_.kinds.find(canonical(first)); known != vocabulary_.kinds.end()) {
    return Failure{"missing = after " + known->first + ": write " +
                   example(known->first, known->second)};
  }
  // It may have a password.
  if (written.contains("://") || written.contains('@')) {
    return Failure{"the line is a URL without an option's name: write http-proxy = \"URL\""};
  }
  std::vector<std::string> names;
  names.reserve(vocabulary_.kinds.size());
  for (const auto& [known, kind] : vocabulary_.kinds)
    names.push_back(known);
  const std::string near = nearest_name(name, names);
  return Failure{"there is no option " + shown(written) +
                 (near.empty() ? std::string() : "; did you mean " + near + "?")};
}

Result<void, Failure> Parser::read_value(Setting& into, Kind kind, std::string_view rest) {
  const std::string_view visible = trim_invisible(rest);
  if (visible.starts_with('[')) return read_items(into, kind, visible.substr(1), true);
  if (kind == Kind::words) return read_items(into, kind, visible, false);
  if (!visible.empty() && is_quote(visible.front())) return read_quoted(into, kind, visible);
  if (kind == Kind::flag || kind == Kind::number) {
    into.values.emplace_back(trim_invisible(visible.substr(0, visible.find_first_of("#;"))));
    return {};
  }
  return read_bare_text(into, kind, trim(rest));
}

Result<void, Failure> Parser::read_quoted(Setting& into, Kind kind, std::string_view rest) {
  const char quote = rest.front();
  auto text = take_quoted(rest);
  if (!text) {
    return Failure{into.name + ": the quote " + quote + " is not closed: write " +
                   example(into.name, kind)};
  }
  into.values.push_back(std::move(*text));
  if (kind == Kind::texts) look_at_semicolon(into, rest);
  const std::string_view after = trim_invisible(rest);
  if (kind == Kind::lines && after.starts_with(';') &&
      after.find_first_of("\"'/") != std::string_view::npos) {
    out_.warnings.push_back(at(at_) + into.name +
                            " ends before the ;, which starts a comment: write " +
                            example(into.name, kind));
  }
  return check_end(into, kind, rest);
}

// Warns of a semicolon where a comma may be meant: people also divide lists by it. `rest` begins
// right behind an item; with a blank before it the ; surely begins a comment.
void Parser::look_at_semicolon(const Setting& into, std::string_view rest) {
  if (!rest.starts_with(';')) return;
  const std::string_view behind = trim_invisible(rest.substr(1));
  if (behind.empty() || behind.front() == '#') return;
  out_.warnings.push_back(at(at_) + into.name + " ends before the ;: if what follows belongs to " +
                          "it, write a comma there");
}

// Only a comment may follow a value.
Result<void, Failure> Parser::check_end(const Setting& setting, Kind kind, std::string_view rest) {
  rest = trim_invisible(rest);
  if (rest.empty() || begins_comment(rest.front())) return {};
  return Failure{setting.name + ": " + (kind == Kind::secret ? "something" : shown(rest)) +
                 " follows the end of the value: write " + example(setting.name, kind) +
                 ", and \\\" for a quote within it"};
}

Result<void, Failure> Parser::read_bare_text(Setting& into, Kind kind, std::string_view rest) {
  std::size_t end = rest.size();
  for (std::size_t i = 0; i < rest.size(); ++i) {
    const bool apart = i == 0 || is_blank(rest[i - 1]);
    if (!apart || !begins_comment(rest[i])) continue;
    if (rest[i] == ';' && i == 0 && rest.size() > 1 && !is_blank(rest[1])) continue;
    if (rest[i] == ';') {
      return Failure{into.name + ": is what follows ; a comment or part of the value? Write " +
                     example(into.name, kind) + ", and start comments with #"};
    }
    end = i;
    break;
  }
  if (end < rest.size() && kind == Kind::secret) {
    out_.warnings.push_back(at(at_) + into.name + " ends before the #: if what follows belongs " +
                            "to it, write " + example(into.name, kind));
  }
  into.values.emplace_back(trim(rest.substr(0, end)));
  return {};
}

// Reads items between commas: up to the end of the line, or up to the closing bracket, which may be
// on a later one.
Result<void, Failure> Parser::read_items(Setting& into, Kind kind, std::string_view rest,
                                         bool bracketed) {
  for (;;) {
    rest = trim_invisible(rest);
    if (rest.empty() || begins_comment(rest.front())) {
      if (!bracketed) return {};
      if (at_ + 1 == lines_.size()) {
        return Failure{into.name +
                       ": the list is not closed: ] is missing (a text that begins with [ " +
                       "needs quotes)"};
      }
      rest = lines_[++at_];
    } else if (rest.front() == ',') {
      rest.remove_prefix(1);
    } else if (rest.front() == ']' && bracketed) {
      return check_end(into, kind, rest.substr(1));
    } else if (auto taken = take_item(into, kind, rest, bracketed); !taken) {
      return taken;
    }
  }
}

// Whether a comment right behind an item hides the end of its list: then the next settings would be
// items, too.
bool hides_end(std::string_view rest) {
  return rest.starts_with(';') && !trim_invisible(rest.substr(1)).starts_with('#') &&
         rest.contains(']');
}

Result<void, Failure> Parser::take_item(Setting& into, Kind kind, std::string_view& rest,
                                        bool bracketed) {
  const std::string by_commas = into.name +
                                ": list items are separated by commas, not by ;: write " +
                                example(into.name, Kind::words);
  std::string item;
  if (is_quote(rest.front())) {
    auto text = take_quoted(rest);
    if (!text)
      return Failure{into.name + ": a quote is not closed: write " + example(into.name, kind)};
    if (bracketed && hides_end(rest)) return Failure{by_commas};
    const std::string_view next = rest.substr(0, 1);
    if (!next.empty() && !is_blank(next[0]) && next.find_first_of(",]#;") != 0) {
      return check_end(into, kind, rest);
    }
    item = std::move(*text);
    look_at_semicolon(into, rest);
  } else {
    const std::size_t end = item_end(rest, kind, bracketed);
    item = trim_invisible(rest.substr(0, end));
    const bool apart = is_blank(rest[end - 1]);
    rest.remove_prefix(end);
    if (bracketed && !apart && hides_end(rest)) return Failure{by_commas};
    if (!apart) look_at_semicolon(into, rest);
  }
  if (kind != Kind::words) {
    into.values.push_back(std::move(item));
    return {};
  }
  std::replace_if(item.begin(), item.end(), is_blank, ',');
  for (std::string_view word : split(item, ','))
    if (!word.empty()) into.values.emplace_back(word);
  return {};
}

// Checks for exactly one value where one is expected, and for true or false in flags.
Result<void, Failure> Parser::settle(Setting& setting, Kind kind) {
  if (kind == Kind::words || kind == Kind::texts) return {};
  if (kind == Kind::lines) setting.values = {join(setting.values, "; ")};
  if (setting.values.size() != 1) {
    return Failure{setting.name + " takes one value, not " + std::to_string(setting.values.size()) +
                   ": write " + example(setting.name, kind)};
  }
  std::string& value = setting.values.front();
  if (kind == Kind::number && value.empty()) {
    return Failure{setting.name + " has no value: write " + example(setting.name, kind)};
  }
  if (kind != Kind::flag) return {};
  const auto yes = parse_truth(value);
  if (!yes) return Failure{setting.name + " must be true or false, not " + shown(value)};
  value = *yes ? "true" : "false";
  return {};
}

void Parser::look_over(const Setting& setting, Kind kind) {
  if (kind == Kind::flag || kind == Kind::number || kind == Kind::words) return;
  for (const std::string& value : setting.values) {
    if (has_typographic_quote(value)) {
      out_.warnings.push_back(at(begun_) + setting.name + " begins with a typographic quote, " +
                              "which is part of the value: only \" and ' enclose it");
    }
    if (!is_utf8(value)) {
      out_.warnings.push_back(at(begun_) + setting.name +
                              " is not UTF-8: its bytes are taken as they are; save the file as " +
                              "UTF-8");
    }
  }
}

// Lists accumulate; for other options the last value counts, as on a command line.
void Parser::add(Setting setting, Kind kind) {
  const auto before = std::find_if(out_.settings.begin(), out_.settings.end(),
                                   [&](const Setting& s) { return s.name == setting.name; });
  if (before == out_.settings.end()) {
    out_.settings.push_back(std::move(setting));
    return;
  }
  if (kind == Kind::words || kind == Kind::texts) {
    before->values.insert(before->values.end(), setting.values.begin(), setting.values.end());
    return;
  }
  if (before->values != setting.values) {
    out_.warnings.push_back(at(begun_) + setting.name + " is set again: the value on line " +
                            std::to_string(before->line) + " is ignored");
  }
  *before = std::move(setting);
}

}  // namespace

std::optional<bool> parse_truth(std::string word) {
  for (char& c : word)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  for (const char* yes : {"true", "t", "yes", "y", "on", "enable", "+"})
    if (word == yes) return true;
  for (const char* no : {"false", "f", "no", "n", "off", "disable", "-"})
    if (word == no) return false;
  if (auto number = parse_u64(word)) return *number != 0;
  return std::nullopt;
}

Result<Settings, Failure> parse_settings(std::string_view text, const Vocabulary& vocabulary) {
  if (text.contains('\0')) {
    return Failure{"the file is binary, or UTF-16 without its byte-order mark: save it as UTF-8"};
  }
  return Parser(text, vocabulary).run();
}

std::string with_setting(std::string_view text, const std::string& name, std::string_view value) {
  const std::string line = name + " = \"" + std::string(value) + "\"";
  const auto parsed = parse_settings(text, {.kinds = {{name, Kind::text}}, .others_allowed = true});
  std::string out(text);
  if (parsed && !parsed->settings.empty()) {
    const std::string_view old = lines_of(text).at(parsed->settings.front().line - 1);
    return out.replace(static_cast<std::size_t>(old.data() - text.data()), old.size(), line);
  }
  const std::string_view line_end = text.contains("\r\n") ? "\r\n" : "\n";
  if (!text.empty() && text.back() != '\n') out += line_end;
  return out.append(line).append(line_end);
}

Result<Settings, Failure> read_settings(const std::string& path, const Vocabulary& vocabulary) {
  const auto text = read_text_file(path, kSettingsFileMax);
  if (!text) return text.error();
  auto read = parse_settings(*text, vocabulary);
  if (!read) return Failure{path + ", " + read.error().text};
  for (std::string& warning : read->warnings)
    warning.insert(0, path + ", ");
  return read;
}

}  // namespace weft::config
