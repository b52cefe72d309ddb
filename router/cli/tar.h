// SPDX-License-Identifier: Apache-2.0
// Writes a tar archive (POSIX ustar), also where there is no tar program, as in the image. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace weft::cli {

// `files`: contents by path, of less than 100 bytes. `unix_time` is their modification time.
std::string tar_of(const std::map<std::string, std::string>& files, std::uint32_t unix_time);

}  // namespace weft::cli
