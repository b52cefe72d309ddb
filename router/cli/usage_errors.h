// SPDX-License-Identifier: Apache-2.0
// Command lines that cannot be parsed, in words of our own: what is wrong, and what was probably
// meant.
#pragma once

#include <string>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
class Option;
class ParseError;
}  // namespace CLI

namespace weft::cli {

// The values that an option is limited to; empty: any.
std::vector<std::string> choices(const CLI::Option& option);

// "unknown command stauts; did you mean status?"
std::string no_such_command(const CLI::App& root, const std::string& word);

// For what root.parse() threw on `arguments`: "weave ipam: unknown argument chek; …"
std::string usage_error(const CLI::App& root, const CLI::ParseError& error,
                        const std::vector<std::string>& arguments);

}  // namespace weft::cli
