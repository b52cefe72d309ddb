// SPDX-License-Identifier: Apache-2.0
#include "base/printable.h"

#include <array>
#include <bit>

namespace weft {
namespace {

constexpr std::string_view kEllipsis = " …";

bool continues_character(char byte) {
  return (static_cast<unsigned char>(byte) & 0xc0U) == 0x80U;
}

struct Character {
  char32_t code = 0;     // 0 also stands for a byte that begins no valid character
  std::size_t size = 1;  // in bytes
};

// RFC 3629.
Character first_character(std::string_view text) {
  constexpr std::array<char32_t, 5> kSmallestBySize{0, 0, 0x80, 0x800, 0x10000};
  const auto lead = static_cast<unsigned char>(text.front());
  const auto size = static_cast<std::size_t>(std::countl_one(lead));
  if (size == 0) return {.code = lead};
  if (size == 1 || size >= kSmallestBySize.size() || size > text.size()) return {};
  char32_t code = lead & (0x7fU >> size);
  for (const char byte : text.substr(1, size - 1)) {
    if (!continues_character(byte)) return {};
    code = (code << 6U) | (static_cast<unsigned char>(byte) & 0x3fU);
  }
  const bool surrogate = code >= 0xd800 && code <= 0xdfff;
  if (code < kSmallestBySize[size] || code > 0x10ffff || surrogate) return {};
  return {.code = code, .size = size};
}

bool steers_terminal(char32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string without_controls(std::string_view text, bool keep_lines) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const auto [code, size] = first_character(text);
    const bool layout = keep_lines && (code == '\t' || code == '\n' || text.starts_with("\r\n"));
    out += steers_terminal(code) && !layout ? "?" : text.substr(0, size);
    text.remove_prefix(size);
  }
  return out;
}

}  // namespace

std::string printable(std::string_view text) {
  return without_controls(text, false);
}

std::string printable_lines(std::string_view text) {
  return without_controls(text, true);
}

std::string shortened(std::string text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  if (bytes_max < kEllipsis.size()) return "";
  std::size_t end = bytes_max - kEllipsis.size();
  while (end > 0 && continues_character(text[end]))
    --end;
  text.resize(end);
  return text.append(kEllipsis);
}

}  // namespace weft
