// SPDX-License-Identifier: Apache-2.0
// Formats `weave help` and the help of each command: summary, usage line, arguments, options and
// examples.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
class Option;
}  // namespace CLI

namespace weft::cli {

struct Help {
  std::string_view usage;                  // what follows the command's name
  std::string about;                       // printed below the usage line; may be empty
  std::vector<std::string_view> examples;  // each without the leading "weave "
};

// Options that take a value name it with option_text(). Aliases and commands without a group are
// not listed.
void set_help(CLI::App& app, Help help);

CLI::App* add_subcommand(CLI::App& parent, std::string_view name, std::string_view summary,
                         Help help);

// Shared by the commands that act on a container.
void add_container_argument(CLI::App& app, std::vector<std::string>& words);
void add_bridge_option(CLI::App& app, std::string& bridge);
// A number of seconds, or a number with the unit s, m or h.
CLI::Option* add_duration_option(CLI::App& app, const std::string& name,
                                 std::optional<std::size_t>& seconds,
                                 const std::string& description);
// Shared by the commands that sign something.
void add_admin_key_option(CLI::App& app, std::string& key_file);

}  // namespace weft::cli
