// SPDX-License-Identifier: Apache-2.0
// The check for untrusted text that becomes part of a command or a configuration file.
#pragma once

#include <algorithm>
#include <string_view>

namespace weft {

// Whether it is one word, and no option, for a shell, a unit file, TOML and iptables-restore.
inline bool is_plain_word(std::string_view text) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           static_cast<unsigned char>(c) > '\x7f' || std::string_view("._-+:,/@").contains(c);
  };
  return !text.empty() && text.front() != '-' && std::ranges::all_of(text, is_plain);
}

}  // namespace weft
