// SPDX-License-Identifier: Apache-2.0
// Privilege separation: how a process that has dropped root reaches its root helper. The helper
// belongs to the whole process, as the user ID does. A function that needs root asks the helper if
// there is one, and the helper then calls the same function.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <sys/stat.h>

#include "base/os/root_wire.h"

namespace weft::os {

// Call it before there are other threads. `exchange` is thread-safe, and always has a reply.
void set_root_helper(std::function<RootMessage(const RootMessage&)> exchange);
bool has_root_helper();
// Blocks for as long as the operation itself would, but see privsep::BoundedHelperWait. A valid
// `fd` is passed along.
RootMessage ask_root(RootRequest request, RootMessage arguments = {}, int fd = -1);
// Whether this thread's requests fail with ETIMEDOUT. What it could not read may then still exist.
bool root_helper_stalls();

// The system calls for paths that may be root's. All set errno when they fail. Changes always go
// through the helper, so that the unprivileged user never owns a file.
UniqueFd open_file(const std::string& path, int flags, mode_t mode = 0);
std::optional<struct stat> stat_file(const std::string& path);
bool remove_file(const std::string& path);
bool rename_file(const std::string& from, const std::string& to);
// pwrite(2), which may also use the blocks that the file system reserves for root.
ssize_t write_at(int fd, const void* data, std::size_t size, off_t offset);

}  // namespace weft::os
