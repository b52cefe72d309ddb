// SPDX-License-Identifier: Apache-2.0
// File operations that base/os lacks. Files and links are replaced atomically: readers see the old
// one or the new one.
#pragma once

#include <string>

#include <sys/types.h>

#include "base/result.h"

namespace weft::kube {

// Copies `from` to the temporary file .NAME.new beside `path`, and renames that.
Result<> install_file(const std::string& from, const std::string& path, mode_t mode);
// The same with a symbolic link.
Result<> replace_link(const std::string& path, const std::string& target);

bool same_content(const std::string& a, const std::string& b);
// Returns the target of a symbolic link; empty if it is not one.
std::string link_target(const std::string& path);

}  // namespace weft::kube
