// SPDX-License-Identifier: Apache-2.0
// Text of other hosts and users, made safe for a terminal or a log.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace weft {

// Replaces by '?' whatever could forge a line or steer a terminal: C0 and C1 control characters,
// line separators, bidirectional overrides, and each byte that is not valid UTF-8.
std::string printable(std::string_view text);
// The same for a whole file: tabs and line endings stay.
std::string printable_lines(std::string_view text);

// Cuts UTF-8 text between characters, so that with a final " …" it has at most this many bytes.
std::string shortened(std::string text, std::size_t bytes_max);

}  // namespace weft
