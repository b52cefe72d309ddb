// SPDX-License-Identifier: Apache-2.0
// The state file in the file system: its mode, and its name when it is given up.
#pragma once

#include <string>

#include "router/daemon/state/sqlite.h"

namespace weft::daemon {

// Renames the database and its journals to a name that does not exist yet, and returns that.
std::string put_aside(const std::string& path, const std::string& why);
// The file holds the host key, so only root may read it and its journals.
Result<Database> open_private(const std::string& path);
// Who else can read the file, for a warning; empty: nobody. Only its owner can change its mode.
std::string readable_by(const std::string& path);

}  // namespace weft::daemon
