// SPDX-License-Identifier: Apache-2.0
// Internals of the HTTP server: the list of connections, and the choice of one to close. A session
// is one connection, in http_session.cc.
#pragma once

#include <chrono>
#include <list>
#include <memory>
#include <optional>

#include <boost/asio/steady_timer.hpp>

#include "router/io/http_server.h"
#include "router/io/internal/acceptor.h"
#include "router/io/internal/loop_context.h"
#include "router/io/internal/socket.h"

namespace weft::io {

class HttpSession {
 public:
  using Clock = std::chrono::steady_clock;
  using Position = std::list<std::shared_ptr<HttpSession>>::iterator;

  HttpSession() = default;
  HttpSession(const HttpSession&) = delete;
  HttpSession& operator=(const HttpSession&) = delete;
  virtual ~HttpSession() = default;

  virtual void read() = 0;
  virtual void close() = 0;
  // True while the client waits for our reply.
  virtual bool answering() const = 0;
  // True if bytes wait to be read: a request that came while we were busy with others is not
  // idleness.
  virtual bool has_input() = 0;

  Position place;  // among the server's sessions
  Clock::time_point idle_since = Clock::now();
};

// The sessions' view of their server; they keep it alive while a reply is pending.
struct HttpSessions : std::enable_shared_from_this<HttpSessions> {
  HttpSessions(LoopContext& context, HttpHandler request_handler, const HttpLimits& http_limits)
      : loop(context),
        handler(std::move(request_handler)),
        limits(http_limits),
        retry(context.io) {}

  void add(UniqueFd connection, bool local);
  void forget(const HttpSession& session);
  // Moves a session that has replied to the end of the list: it is the last to be closed.
  void rejuvenate(HttpSession& session);
  // True if one more may be accepted. If not, the acceptor is told when it may.
  bool has_room();
  void retry_accepting();
  void close_all();

  LoopContext& loop;
  HttpHandler handler;
  HttpLimits limits;
  HttpCounters counters;
  std::list<std::shared_ptr<HttpSession>> sessions;  // longest idle first
  std::size_t answering = 0;                         // how many of them wait for our reply
  std::shared_ptr<Acceptor> acceptor;
  boost::asio::steady_timer retry;
  bool gone = false;
};

std::shared_ptr<HttpSession> make_session(std::shared_ptr<HttpSessions> server, UniqueFd connection,
                                          bool local);

}  // namespace weft::io
