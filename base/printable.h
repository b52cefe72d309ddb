// SPDX-License-Identifier: Apache-2.0
// Text of other hosts and users, made safe for a terminal or a log.
#pragma once

#include <string>
#include <string_view>

namespace weft {

// Replaces control characters by '?', so that nobody can forge a line or steer a terminal.
inline std::string printable(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    const auto code = static_cast<unsigned char>(c);
    if (code < 0x20 || code == 0x7f) c = '?';
  }
  return out;
}

}  // namespace weft
