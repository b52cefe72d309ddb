// SPDX-License-Identifier: Apache-2.0
// Decodes text files as editors save them: in the encoding of the byte-order mark.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace weft::config {

enum class ByteOrderMark { none, utf8, utf16_le, utf16_be };

ByteOrderMark byte_order_mark(std::string_view bytes);

// Converts to UTF-8 without the mark. Bytes without a mark stay as they are, whatever their
// encoding. bad_value: the mark names UTF-16, but the rest is not valid.
Result<std::string> decode_text(std::string_view bytes);

// A whole file, decoded. The failure names it.
Result<std::string, Failure> read_text_file(const std::string& path, std::size_t size_max);

bool is_utf8(std::string_view text);

// Removes invisible characters at both ends: blanks, line breaks, no-break spaces, byte-order
// marks.
std::string_view trim_invisible(std::string_view text);

}  // namespace weft::config
