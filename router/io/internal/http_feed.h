// SPDX-License-Identifier: Apache-2.0
// Buffers HTTP/1.1 input (RFC 9112) for one of Beast's parsers.
//
// Versions of Beast differ in how they count a head against its limit, and in what they do with
// incomplete chunk headers and with trailers. Boost 1.81 aborts on a last chunk in small pieces,
// does not limit trailers, and obeys a "Connection: close" among them. So the limits are enforced
// here, a parser gets only complete chunk headers, and trailers are discarded before it sees them.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include "base/bytes.h"

namespace weft::io {

template <bool is_request>
class HttpParser : public boost::beast::http::basic_parser<is_request> {
  // Boost 1.90 and newer require this function. Older versions have nothing for it to override.
  void on_trailer_field_impl(boost::beast::http::field /*field*/,
                             boost::beast::string_view /*name*/,
                             boost::beast::string_view /*value*/,
                             boost::system::error_code& /*failed*/) {}
};

class HttpFeed {
 public:
  using ErrorCode = boost::system::error_code;

  // `header_max` is the limit of a head, of each chunk header, and of all trailers together.
  explicit HttpFeed(std::uint32_t header_max) : header_max_(header_max) {}

  void append(ByteView bytes) {
    buffer_.erase(0, consumed_);
    consumed_ = 0;
    buffer_.append(as_text(bytes));
  }
  bool empty() const { return unread().empty(); }
  // Call before a parser's first use.
  void begin_message() {
    message_ = {};
    if (!empty()) return;
    std::string().swap(buffer_);  // a connection at rest holds no memory
    consumed_ = 0;
  }

  // True: the parser has consumed bytes. Otherwise it failed, or waits for more.
  // The parser must not be eager, so that it stops after the head.
  template <bool is_request>
  bool advance(HttpParser<is_request>& parser, ErrorCode& failed) {
    failed = {};
    if (empty()) return false;
    if (!parser.is_header_done()) return put_head(parser, failed);
    if (!parser.chunked()) return put(parser, unread(), failed) > 0 && !failed;
    if (message_.chunk_left == 0) return put_chunk_header(parser, failed);
    const std::size_t used = put(parser, unread().substr(0, message_.chunk_left), failed);
    message_.chunk_left -= used;
    return used > 0 && !failed;
  }

 private:
  using HttpError = boost::beast::http::error;
  static constexpr std::string_view kLineEnd = "\r\n";
  static constexpr int kHexadecimal = 16;

  struct Message {
    std::size_t head_size = 0;     // as far as the parser has consumed it
    std::size_t trailer_size = 0;  // of the complete trailer lines so far
    std::size_t chunk_left = 0;
    bool had_chunk = false;
  };

  std::string_view unread() const { return std::string_view(buffer_).substr(consumed_); }

  template <bool is_request>
  std::size_t put(HttpParser<is_request>& parser, std::string_view text, ErrorCode& failed) {
    const std::size_t used =
        parser.put(boost::asio::const_buffer(text.data(), text.size()), failed);
    consumed_ += used;
    return used;
  }

  template <bool is_request>
  bool put_head(HttpParser<is_request>& parser, ErrorCode& failed) {
    const std::size_t allowed = header_max_ - message_.head_size;
    const std::string_view text = unread().substr(0, allowed);
    parser.header_limit(static_cast<std::uint32_t>(allowed));
    message_.head_size += put(parser, text, failed);
    if (failed != HttpError::need_more) return !failed;
    failed = text.size() < allowed ? ErrorCode() : make_error_code(HttpError::header_limit);
    return false;
  }

  template <bool is_request>
  bool put_chunk_header(HttpParser<is_request>& parser, ErrorCode& failed) {
    // Beast takes the line end after a chunk's data as part of the next chunk header.
    const std::size_t start = message_.had_chunk ? kLineEnd.size() : 0;
    const std::string_view line = line_at(start, header_max_, failed);
    if (line.empty()) return false;
    std::size_t size = 0;
    const auto parsed = std::from_chars(line.data(), line.data() + line.size(), size, kHexadecimal);
    if (parsed.ec != std::errc()) {
      failed = HttpError::bad_chunk;
      return false;
    }
    const std::size_t end = start + line.size();
    if (size == 0 && !discard_trailers(end, failed)) return false;
    put(parser, unread().substr(0, size == 0 ? end + kLineEnd.size() : end), failed);
    if (failed == HttpError::need_more) failed = HttpError::bad_chunk_extension;  // an open quote
    message_.chunk_left = size;
    message_.had_chunk = true;
    return !failed;
  }

  // Removes the trailers that begin at `start`, once the empty line after them has arrived.
  bool discard_trailers(std::size_t start, ErrorCode& failed) {
    std::size_t& size = message_.trailer_size;
    for (;;) {
      const std::string_view line = line_at(start + size, header_max_ - size, failed);
      if (line.empty()) return false;
      if (line == kLineEnd) break;
      if (!line.contains(':')) {
        failed = HttpError::bad_field;
        return false;
      }
      size += line.size();
    }
    buffer_.erase(consumed_ + start, size);
    return true;
  }

  // The line at an offset of the unread bytes, with its end. Empty if it is incomplete or invalid.
  std::string_view line_at(std::size_t start, std::size_t limit, ErrorCode& failed) const {
    if (unread().size() < start) return {};
    const std::string_view text = unread().substr(start, limit);
    const std::size_t last = text.find('\n');
    if (last == std::string_view::npos) {
      if (text.size() == limit) failed = HttpError::header_limit;
      return {};
    }
    if (last == 0 || text.find('\r') != last - 1) {
      failed = HttpError::bad_line_ending;
      return {};
    }
    return text.substr(0, last + 1);
  }

  std::uint32_t header_max_;
  std::string buffer_;
  std::size_t consumed_ = 0;  // bytes at the start of `buffer_`
  Message message_;
};

}  // namespace weft::io
