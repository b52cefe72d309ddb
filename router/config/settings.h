// SPDX-License-Identifier: Apache-2.0
// Parses a configuration file such as weaver.conf: a line `name = value` each, with quotes,
// comments and lists as people write them. Errors name the line and the right form; no value is
// shortened or ignored silently.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace weft::config {

inline constexpr std::size_t kSettingsFileMax = 1024 * 1024;

// Reads yes, no, on, off, a number and the like.
std::optional<bool> parse_truth(std::string word);

// The type of an option, which decides how its unquoted value is read.
enum class Kind {
  flag,    // yes or no; a name alone means yes
  number,  // up to the first blank or comment
  text,    // up to the end of the line, or to a # behind a blank
  secret,  // a text that no message repeats
  words,   // several, between commas or blanks
  texts,   // one; lists and repetition give several
  lines,   // a text whose parts are between semicolons, or a list of the parts
};

struct Vocabulary {
  std::map<std::string, Kind, std::less<>> kinds;  // "ipalloc-range"
  bool others_allowed =
      false;  // another program's options are passed over, and so are their errors
};

struct Setting {
  std::string name;                 // as in the vocabulary, however it was written
  std::size_t line = 0;             // of the value that counts
  std::vector<std::string> values;  // exactly one but for words and texts; flags: "true", "false"
};

struct Settings {
  std::vector<Setting> settings;      // no name twice
  std::vector<std::string> warnings;  // "line 7: …"
};

// Parses UTF-8 text. An error names its line.
Result<Settings, Failure> parse_settings(std::string_view text, const Vocabulary& vocabulary);

// Returns UTF-8 text in which the option `name` has this value: on the line that set it, or on a
// new one at the end. The value must need no escapes.
std::string with_setting(std::string_view text, const std::string& name, std::string_view value);

// Warnings and the error also name the file.
Result<Settings, Failure> read_settings(const std::string& path, const Vocabulary& vocabulary);

}  // namespace weft::config
