// SPDX-License-Identifier: Apache-2.0
// HTTP/1.1 messages: writes requests and responses, and parses responses as their bytes come.
// Sans-IO: the owner of the connection feeds it. HttpRequestReader parses requests.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/http/http.h"
#include "base/result.h"

namespace weft::io {

// The request line, headers and body of a call. `host` is the value of the Host header.
std::string write_request(const HttpCall& call, std::string_view host, bool keep_alive);

// The status line and headers of a reply. The body follows unless the request was HEAD, or the
// status allows none.
std::string write_response_head(const HttpResponse& response, bool keep_alive);
inline bool may_have_body(unsigned status) {
  return status != 204 && status != 304;
}

// One response. Bytes that follow it make the connection unfit for another request.
class HttpResponseReader {
 public:
  struct Limits {
    std::uint32_t header_max = 64 * 1024;
    std::optional<std::uint64_t> body_max;  // none: it is a stream, and taken piece by piece
  };
  // `to_head`: the request was HEAD, so there is no body, whatever the headers say.
  HttpResponseReader(const Limits& limits, bool to_head);
  HttpResponseReader(const HttpResponseReader&) = delete;
  HttpResponseReader& operator=(const HttpResponseReader&) = delete;
  ~HttpResponseReader();

  // bad_value: not HTTP; too_large: over a limit. Input after an error is ignored.
  Result<> feed(ByteView bytes);
  // The other side has closed: the response is complete (if only the end delimits the body), or
  // truncated.
  Result<> feed_end();

  // Status and headers, once they are complete; without body. Interim responses (1xx) are skipped.
  const HttpResponse* head() const;
  // Returns the part of the body that came since the last call.
  std::string take_body();
  bool complete() const;
  // True if the response is complete, no bytes follow it, and the server keeps the connection open.
  bool reusable() const;

 private:
  struct State;
  Result<> parse();

  std::unique_ptr<State> state_;
  bool failed_ = false;
};

}  // namespace weft::io
