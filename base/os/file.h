// SPDX-License-Identifier: Apache-2.0
// Files that are read and written whole. An error has the kernel's errno, the code not_found or
// system, and a text that continues a sentence which begins with the path: "cannot be read".
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "base/result.h"

namespace weft::os {

// `skip`: a named pipe without a writer is empty, so that a daemon cannot hang on it.
enum class Pipe { wait, skip };

// too_large: it has more than `size_max` bytes.
Result<std::string> read_file(const std::string& path, std::size_t size_max,
                              Pipe pipe = Pipe::wait);
// For files of /proc and /etc, where one that cannot be read counts as empty.
std::string text_or_empty(const std::string& path, std::size_t size_max = 1024UL * 1024);

struct WriteOptions {
  mode_t mode = 0600;
  bool sync = true;  // file and directory are on disk when the call returns
  // A file that exists keeps its mode and owner, and a symbolic link is followed.
  bool keep_attributes = false;
  // Several processes may write it at once: the temporary file is .NAME:PID instead of .NAME.new.
  bool concurrent = false;
};

// Atomic: readers see the old file or the new one.
Result<> replace_file(const std::string& path, std::string_view text, const WriteOptions& options);
// Fails with EEXIST rather than overwrite, and removes a file that it could not complete.
Result<> create_file(const std::string& path, std::string_view text, mode_t mode);
void sync_directory(const std::string& path);

// Sorted; empty if the directory cannot be read.
std::vector<std::string> names_in(const std::string& directory);

}  // namespace weft::os
