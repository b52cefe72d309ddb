// SPDX-License-Identifier: Apache-2.0
// weaver's configuration file, as far as `weave launch` must know it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "router/cli/api.h"

namespace weft::cli {

// Where the unit and `launch` look for options.
inline constexpr std::string_view kConfigFile = "/etc/weave/weaver.conf";

// "--name value" or "--name=value"; the last one counts.
std::optional<std::string> flag_value(const std::vector<std::string>& arguments,
                                      const std::string& flag);

// The file that weaver reads when `weave launch` starts it; it need not exist.
std::string configuration_path(const Context& context);
// Its text as UTF-8; empty if there is no such file.
Result<std::string, Failure> configuration_text(const std::string& path);

// Replaces a user's configuration file atomically, keeping its owner and mode, and creates its
// directory if needed. A symbolic link stays one.
Result<void, Failure> write_file(const std::string& path, const std::string& text);

class WeaverOptions {
 public:
  // Empty: there is no file. A file with mistakes counts as empty: weaver reports them.
  explicit WeaverOptions(std::string path);
  // The file that is named in weaver's arguments, or in the command line of a systemd unit.
  static WeaverOptions of_arguments(const std::vector<std::string>& arguments);
  static WeaverOptions of_unit(std::string_view unit);
  // The file that counts where none is named; its path is empty if it is not there.
  static WeaverOptions usual(const Context& context);

  const std::string& path() const { return path_; }
  // `flag` as on the command line: "--http-addr".
  std::optional<std::string> value(const std::string& flag) const;
  bool has_password() const;

 private:
  std::string path_;
  std::map<std::string, std::string> values_;
};

}  // namespace weft::cli
