// SPDX-License-Identifier: Apache-2.0
// Non-blocking Unix stream sockets, opened by the root helper if there is one. Both functions set
// errno when they fail.
#pragma once

#include <string>

#include "base/os/unique_fd.h"

namespace weft::io {

// Listens at a path that only its owner can use, replacing a stale socket. EEXIST: another kind of
// file is there; EADDRINUSE: a process listens there.
UniqueFd bind_unix(const std::string& path);
// EAGAIN: the server's backlog is full.
UniqueFd connect_unix(const std::string& path);

}  // namespace weft::io
