// SPDX-License-Identifier: Apache-2.0
// The file beside weaver's configuration that says that this host has created or joined an
// encrypted mesh. It outlasts the loss of the state directory, with the ring and the password.
#pragma once

#include <string>

namespace weft::config {

// Empty without a configuration file.
inline std::string joined_marker(const std::string& config_file) {
  return config_file.empty() ? "" : config_file + ".joined";
}

// While `weave join` starts weaver, this file keeps that weaver from starting a ring of its own, as
// it would for an option such as `dns`, and from accepting connections without a password. On a
// host without a configuration file, the variable does that.
inline constexpr const char* kJoiningVariable = "WEFT_JOINING";
inline std::string joining_marker(const std::string& joined) {
  return joined.empty() ? "" : joined + ".pending";
}

}  // namespace weft::config
