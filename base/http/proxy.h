// SPDX-License-Identifier: Apache-2.0
// The client's side of an HTTP CONNECT tunnel (RFC 9110, section 9.3.6), with Basic authentication.
// No message repeats the URL or the proxy's own text, since either may contain the password.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace weft {

inline constexpr std::size_t kProxyUrlMax = 2048;
inline constexpr std::size_t kProxyReplyMax = 8192;

struct HttpProxy {
  std::string host;  // a name, or an address without brackets
  std::uint16_t port = 0;
  std::string credentials;  // "user:password"; empty: none

  // "http://[USER:PASSWORD@]HOST[:PORT]". Scheme and percent-encoding are optional, as in curl.
  static Result<HttpProxy> parse(std::string_view url);
  // "proxy:3128", without the credentials.
  std::string text() const;

  // `target` is "host:port".
  std::string request(std::string_view target) const;
  // `received`: all bytes so far. Returns the size of a successful reply, after which the tunnel's
  // bytes begin, or nothing if the reply is incomplete.
  Result<std::optional<std::size_t>, Failure> read_reply(std::string_view received) const;
};

}  // namespace weft
