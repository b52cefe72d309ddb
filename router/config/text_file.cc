// SPDX-License-Identifier: Apache-2.0
#include "router/config/text_file.h"

#include <algorithm>
#include <array>

#include <boost/locale/encoding_utf.hpp>

#include "base/os/file.h"
#include "router/config/file_access.h"

namespace weft::config {
namespace {

Result<std::string> decode_utf16(std::string_view bytes, bool big_endian) {
  constexpr Error kNotUtf16{.code = Errc::bad_value,
                            .what = "has a UTF-16 byte-order mark but is not valid UTF-16"};
  if (bytes.size() % 2 != 0) return kNotUtf16;
  std::u16string units;
  units.reserve(bytes.size() / 2);
  for (std::size_t i = 0; i < bytes.size(); i += 2) {
    const auto first = static_cast<unsigned char>(bytes[i]);
    const auto second = static_cast<unsigned char>(bytes[i + 1]);
    units += static_cast<char16_t>(big_endian ? first << 8 | second : second << 8 | first);
  }
  try {
    return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    return kNotUtf16;
  }
}

}  // namespace

ByteOrderMark byte_order_mark(std::string_view bytes) {
  if (bytes.starts_with("\xEF\xBB\xBF")) return ByteOrderMark::utf8;
  if (bytes.starts_with("\xFF\xFE")) return ByteOrderMark::utf16_le;
  if (bytes.starts_with("\xFE\xFF")) return ByteOrderMark::utf16_be;
  return ByteOrderMark::none;
}

Result<std::string> decode_text(std::string_view bytes) {
  switch (byte_order_mark(bytes)) {
    case ByteOrderMark::none:
      return std::string(bytes);
    case ByteOrderMark::utf8:
      return std::string(bytes.substr(3));
    case ByteOrderMark::utf16_le:
      return decode_utf16(bytes.substr(2), false);
    case ByteOrderMark::utf16_be:
      return decode_utf16(bytes.substr(2), true);
  }
  return std::string(bytes);
}

bool is_utf8(std::string_view text) {
  namespace utf = boost::locale::utf;
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at != end) {
    const utf::code_point c = utf::utf_traits<char>::decode(at, end);
    if (c == utf::illegal || c == utf::incomplete) return false;
  }
  return true;
}

std::string_view trim_invisible(std::string_view text) {
  constexpr std::array<std::string_view, 10> kInvisible{
      " ",
      "\t",
      "\r",
      "\n",
      "\v",
      "\f",
      "\xC2\xA0",       // no-break space
      "\xE2\x80\x8B",   // zero-width space
      "\xE3\x80\x80",   // ideographic space
      "\xEF\xBB\xBF"};  // byte-order mark, also within files that were joined
  for (bool again = true; again;) {
    again = false;
    for (std::string_view one : kInvisible) {
      const bool before = text.starts_with(one);
      if (before) text.remove_prefix(one.size());
      const bool behind = text.ends_with(one);
      if (behind) text.remove_suffix(one.size());
      again = again || before || behind;
    }
  }
  return text;
}

Result<std::string, Failure> read_text_file(const std::string& path, std::size_t size_max) {
  const auto bytes = os::read_file(path, size_max);
  if (!bytes) {
    const std::string why = why_refused(path, bytes.error().sys_errno);
    return Failure{path + " " + to_string(bytes.error()) + (why.empty() ? "" : " (" + why + ")")};
  }
  auto text = decode_text(*bytes);
  if (!text) return Failure{path + " " + to_string(text.error())};
  return std::move(*text);
}

}  // namespace weft::config
