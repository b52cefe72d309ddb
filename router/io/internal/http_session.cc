// SPDX-License-Identifier: Apache-2.0
#include "router/io/internal/http_session.h"

#include <array>
#include <cerrno>
#include <exception>
#include <utility>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/write.hpp>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "router/io/http_message.h"
#include "router/io/http_request_reader.h"
#include "router/io/internal/socket.h"

namespace weft::io {
namespace {

namespace asio = boost::asio;
using ErrorCode = boost::system::error_code;
using Clock = HttpSession::Clock;
using Stream = asio::generic::stream_protocol::socket;

constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
// Time for a client to read our last reply before we close.
constexpr std::chrono::seconds kLinger{2};

using SharedResponse = std::shared_ptr<const HttpResponse>;

// reading → answering → writing → reading (keep-alive) …, or closed
class Session : public HttpSession, public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<HttpSessions> server, UniqueFd fd, bool local)
      : server_(std::move(server)),
        stream_(server_->loop.io),
        deadline_(server_->loop.io),
        reader_({server_->limits.header_max, server_->limits.body_max}),
        local_(local) {
    int family = AF_INET;
    socklen_t size = sizeof family;
    ::getsockopt(fd.value(), SOL_SOCKET, SO_DOMAIN, &family, &size);
    if (family != AF_UNIX) ends_ = {remote_endpoint(fd.value()), local_endpoint(fd.value())};
    stream_.assign(asio::generic::stream_protocol(family, 0), fd.release());
  }

  void read() override;
  void close() override;
  void reply(const SharedResponse& response);
  void on_abort(std::function<void()> handler) { abort_ = std::move(handler); }

  const std::optional<HttpExchange::Ends>& ends() const { return ends_; }
  bool answering() const override { return answering_; }
  bool has_input() override {
    int waiting = 0;
    return ::ioctl(stream_.native_handle(), FIONREAD, &waiting) == 0 && waiting > 0;
  }

 private:
  void advance(ByteView bytes);
  void refuse(const Error& error);
  void hand_over();
  void watch_for_abort();
  void write(const SharedResponse& response);
  void send(std::string text, std::function<void()> then);
  void receive();
  void linger();
  void arm_deadline(Duration patience);

  std::shared_ptr<HttpSessions> server_;
  Stream stream_;
  asio::steady_timer deadline_;
  HttpRequestReader reader_;
  std::string sending_;
  SharedResponse body_of_;  // follows sending_
  std::function<void()> abort_;
  std::optional<HttpExchange::Ends> ends_;
  bool local_;
  bool answering_ = false;
  bool lingering_ = false;
  bool head_ = false;
  bool keep_alive_ = false;
};

// The handler's side of one request, so that a late reply cannot answer the next one.
class Exchange : public HttpExchange {
 public:
  Exchange(std::shared_ptr<Session> session, HttpRequest request)
      : session_(std::move(session)), request_(std::move(request)), ends_(session_->ends()) {}
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;
  ~Exchange() override {
    if (session_) {
      Exchange::reply({.status = 500, .body = "the request was dropped\n", .headers = {}});
    }
  }

  const HttpRequest& request() const override { return request_; }
  std::optional<Ends> ends() const override { return ends_; }
  void reply(HttpResponse response) override {
    Exchange::reply_shared(std::make_shared<const HttpResponse>(std::move(response)));
  }
  void reply_shared(const SharedResponse& response) override {
    if (const auto session = std::exchange(session_, nullptr)) session->reply(response);
  }
  void on_abort(std::function<void()> handler) override {
    if (session_) session_->on_abort(std::move(handler));
  }

 private:
  std::shared_ptr<Session> session_;
  HttpRequest request_;
  std::optional<Ends> ends_;
};

void Session::arm_deadline(Duration patience) {
  deadline_.expires_after(patience);
  deadline_.async_wait([self = shared_from_this()](ErrorCode cancelled) {
    // A deadline that was due just before it was postponed still calls this.
    if (cancelled || self->answering_ || self->deadline_.expiry() > Clock::now()) return;
    self->close();
  });
}

void Session::close() {
  if (!stream_.is_open()) return;
  deadline_.cancel();
  ErrorCode ignored;
  stream_.close(ignored);
  server_->forget(*this);
  const auto abort = std::exchange(abort_, nullptr);
  if (abort && !server_->gone) abort();
}

// The event loop starts each step, so this is no recursion on the stack.
// NOLINTBEGIN(misc-no-recursion)
void Session::read() {
  if (!stream_.is_open()) return;
  idle_since = Clock::now();
  arm_deadline(server_->limits.idle_timeout);
  advance({});  // parses bytes that came with the last request
}

void Session::advance(ByteView bytes) {
  if (auto fed = reader_.feed(bytes); !fed) return refuse(fed.error());
  if (reader_.complete()) return hand_over();
  if (reader_.take_expectation()) {
    return send(std::string(kContinue), [this] { receive(); });
  }
  receive();
}

void Session::refuse(const Error& error) {
  ++server_->counters.malformed;
  keep_alive_ = false;
  head_ = false;
  write(std::make_shared<const HttpResponse>(HttpResponse{
      .status = reader_.refusal(), .body = std::string(error.what) + "\n", .headers = {}}));
}

void Session::hand_over() {
  keep_alive_ = reader_.keep_alive();
  HttpRequest request = reader_.take();
  head_ = request.method == "HEAD";
  request.local = local_;
  ++server_->counters.requests;
  ++server_->answering;
  answering_ = true;
  deadline_.cancel();
  watch_for_abort();
  server_->retry_accepting();
  const auto exchange = std::make_shared<Exchange>(shared_from_this(), std::move(request));
  try {
    server_->handler(exchange);
  } catch (const std::exception& thrown) {
    exchange->reply(internal_error(thrown));
  }
}

void Session::watch_for_abort() {
  stream_.async_wait(Stream::wait_read, [self = shared_from_this()](ErrorCode failed) {
    if (failed || !self->answering_) return;
    char next = 0;
    const auto n = ::recv(self->stream_.native_handle(), &next, 1, MSG_PEEK | MSG_DONTWAIT);
    // More bytes are the next request, which is read after this one.
    if (n > 0) return;
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
      return self->watch_for_abort();
    }
    self->close();
  });
}

void Session::reply(const SharedResponse& response) {
  if (!stream_.is_open()) return;
  answering_ = false;
  --server_->answering;
  abort_ = nullptr;
  server_->rejuvenate(*this);
  write(response);
}

void Session::write(const SharedResponse& response) {
  arm_deadline(server_->limits.idle_timeout);
  if (!head_ && may_have_body(response->status)) body_of_ = response;
  send(write_response_head(*response, keep_alive_), [this] {
    if (keep_alive_ && !server_->gone) return read();
    linger();
  });
}

void Session::send(std::string text, std::function<void()> then) {
  sending_ = std::move(text);
  const std::string_view body = body_of_ ? std::string_view(body_of_->body) : std::string_view();
  asio::async_write(
      stream_, std::array{asio::buffer(std::string_view(sending_)), asio::buffer(body)},
      [self = shared_from_this(), then = std::move(then)](ErrorCode failed, std::size_t) {
        std::string().swap(self->sending_);
        self->body_of_.reset();
        if (failed) return self->close();
        then();
      });
}

void Session::receive() {
  stream_.async_wait(Stream::wait_read, [self = shared_from_this()](ErrorCode failed) {
    if (failed || !self->stream_.is_open()) return self->close();
    auto& scratch = self->server_->loop.scratch;
    const auto n =
        ::recv(self->stream_.native_handle(), scratch.data(), scratch.size(), MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return self->receive();
    if (n <= 0) return self->close();
    if (self->lingering_) return self->receive();
    self->advance(ByteView(scratch).first(static_cast<std::size_t>(n)));
  });
}

// Closing with unread bytes resets the connection, which may overtake our reply: so the client gets
// a moment to read it.
void Session::linger() {
  ErrorCode ignored;
  stream_.shutdown(asio::socket_base::shutdown_send, ignored);
  arm_deadline(kLinger);
  lingering_ = true;
  receive();
}

// NOLINTEND(misc-no-recursion)

}  // namespace

std::shared_ptr<HttpSession> make_session(std::shared_ptr<HttpSessions> server, UniqueFd connection,
                                          bool local) {
  return std::make_shared<Session>(std::move(server), std::move(connection), local);
}

}  // namespace weft::io
