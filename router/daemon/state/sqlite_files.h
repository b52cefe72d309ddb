// SPDX-License-Identifier: Apache-2.0
// Makes SQLite open the state file and its journals through the root helper.
#pragma once

#include <string>

namespace weft::daemon {

// The path with symbolic links resolved, beside which SQLite keeps the journals. Call it as root.
std::string resolved_state_path(const std::string& path);

// From now on, every database of this process is that file. Call it before there are other users
// of SQLite.
void open_database_by_helper(const std::string& resolved);

}  // namespace weft::daemon
