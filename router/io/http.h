// SPDX-License-Identifier: Apache-2.0
// What an HTTP server asks its owner: one request, to be answered now or later. The server and the
// client are in http_server and http_client; nothing outside router/io sees Beast or Asio.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <optional>

#include "base/endpoint.h"
#include "base/http/http.h"

namespace weft::io {

// One request waiting for its answer, now or later. Dropping it unanswered sends a 500.
class HttpExchange {
 public:
  HttpExchange() = default;
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;
  virtual ~HttpExchange() = default;
  virtual const HttpRequest& request() const = 0;
  struct Ends {
    Endpoint client, server;
  };
  // Of the TCP connection; nothing on a unix socket.
  virtual std::optional<Ends> ends() const { return std::nullopt; }
  virtual void reply(HttpResponse response) = 0;  // once; later calls are ignored
  // The same for a response that many clients get: it is not copied.
  virtual void reply_shared(const std::shared_ptr<const HttpResponse>& response) {
    reply(*response);
  }
  // Called if the client goes away before the reply.
  virtual void on_abort(std::function<void()> handler) = 0;
};

// The answer to a request whose handler has thrown. One request must not end the server.
inline HttpResponse internal_error(const std::exception& thrown) {
  return {.status = 500, .body = std::string("internal error: ") + thrown.what() + "\n"};
}

using HttpHandler = std::function<void(std::shared_ptr<HttpExchange>)>;

}  // namespace weft::io
