// SPDX-License-Identifier: Apache-2.0
// An asynchronous HTTP client for one server: many requests at once, each over a connection of its
// own that is kept for the next (keep-alive). Responses come whole, or as streams piece by piece.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/http/http.h"
#include "base/result.h"
#include "router/io/event_loop.h"
#include "router/io/stream_address.h"
#include "router/io/stream_filter.h"

namespace weft::io {

struct HostAndPort {
  std::string host;  // a name, or a literal address without brackets
  std::uint16_t port = 0;
  std::string text() const;  // "host:port"; an IPv6 literal in brackets
};

using HttpTarget = std::variant<HostAndPort, UnixPath>;

struct HttpCallerOptions {
  HttpTarget server;
  // Makes the filter of each new connection, such as TLS; none: plain HTTP.
  std::function<Result<std::unique_ptr<StreamFilter>>()> filter;
  Duration connect_timeout = std::chrono::seconds(10);  // for each of the server's addresses
  // An unused connection is closed after this time, which is shorter than servers' own timeouts.
  Duration keep_alive = std::chrono::seconds(30);
  std::size_t calls_max = 64;  // at once; more are refused
  std::size_t kept_max = 4;    // connections that wait for another request
};

class HttpCaller {
 public:
  using CallId = std::uint64_t;

  // The last call is exactly one of on_response, on_end and on_failure; none after cancel().
  struct Handlers {
    std::function<void(HttpResponse)> on_response;
    // Streams: status and headers; the body follows, whatever the status.
    std::function<void(const HttpResponse&)> on_open;
    std::function<void(std::string_view)> on_bytes;
    std::function<void()> on_end;
    // Errors as those of fetch(): a stream that breaks off is truncated. The subject is the server.
    std::function<void(const Failure&)> on_failure;
  };
  struct Call {
    HttpCall what;  // its timeout is for the whole response; of a stream, for silence
    bool stream = false;
  };

  HttpCaller(EventLoop& loop, HttpCallerOptions options);
  HttpCaller(const HttpCaller&) = delete;
  HttpCaller& operator=(const HttpCaller&) = delete;
  ~HttpCaller();  // drops all calls without a callback

  CallId start(Call call, Handlers handlers);
  void cancel(CallId id);
  std::size_t calls() const;  // under way
  std::size_t kept() const;   // connections that wait for another request

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace weft::io
