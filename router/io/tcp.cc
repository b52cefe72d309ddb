// SPDX-License-Identifier: Apache-2.0
#include "router/io/tcp.h"

#include <array>
#include <set>
#include <utility>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/ensure.h"
#include "router/io/internal/acceptor.h"
#include "router/io/internal/loop_context.h"
#include "router/io/internal/socket.h"
#include "router/io/socket_store.h"

namespace weft::io {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using ErrorCode = boost::system::error_code;

// Reads of one stream before the loop looks at anything else.
constexpr int kReadsPerTurn = 16;
// A queue that grew larger frees its memory when it is empty.
constexpr std::size_t kKeptQueueMemory = 256 * 1024;
// TCP keepalive: a silent peer is probed, so that traffic is rerouted 20 s after a cut and not
// after the 60 s that the protocol allows. It takes at most 30 s if data was sent before the first
// probe, since the kernel then retransmits that instead. Any TCP answers, that of Weave's hosts,
// too.
constexpr int kKeepAliveIdle = 10;  // s
// Ten probes fit into the remaining time, so that an overloaded line does not lose them all.
constexpr int kKeepAliveInterval = 1;
constexpr int kUnansweredMax = 20'000;  // ms; also for what was sent and not acknowledged
constexpr int kUnansweredMaxPatient = 180'000;
constexpr std::chrono::seconds kBackOffMax{6};

// Fits IPv6's minimum MTU of 1,280. The SYN announces it, so it also limits what the peer sends.
constexpr int kLinkSegmentMax = 1200;
// Bytes that the kernel holds unsent. More would delay gossip behind the TCP fallback's frames.
constexpr int kLinkUnsentMax = 16 * 1024;
// IPV6_PREFER_SRC_PUBLIC, whose header cannot be included beside libc's.
constexpr int kPreferStableSource = 0x0002;

// Before the handshake.
void apply(TcpProfile profile, int fd) {
  if (profile == TcpProfile::ordinary) return;
  set_option(fd, IPPROTO_TCP, TCP_MAXSEG, kLinkSegmentMax);
  set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kLinkUnsentMax);
  set_option(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, kPreferStableSource);  // IPv4 refuses it
}

Error stream_error(const ErrorCode& failed) {
  if (failed == asio::error::eof) return {Errc::refused, 0, "closed by the peer"};
  return socket_error(failed.value(), "the connection broke");
}

void prepare(int fd) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveIdle);
  set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, kKeepAliveInterval);
  set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, kUnansweredMax);
  // Six retransmissions without back-off nearly double the tries that fit into that time.
  set_option(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, 1);
  const linger reset_on_close{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof reset_on_close);
}

bool set_congestion_control(int fd, std::string_view name) {
  const auto size = static_cast<socklen_t>(name.size());
  return ::setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, name.data(), size) == 0;
}

// The first acknowledgment after an outage can count the whole outage as a round trip. The next
// retransmission then waits even longer. A long queue raises the mean more than its deviation.
bool has_measured_an_outage(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  const std::chrono::microseconds mean(info.tcpi_rtt);
  const std::chrono::microseconds deviation(info.tcpi_rttvar);
  return info.tcpi_unacked > 0 && deviation > mean && mean + 4 * deviation > kBackOffMax;
}

// Fields of the kernel's tcp_info that libc's declaration lacks, by their 32-bit word.
enum class InfoField : std::uint8_t { segs_in = 35, min_rtt = 37 };

std::optional<std::uint32_t> read_info(int fd, InfoField field) {
  std::array<std::uint32_t, 38> info{};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, info.data(), &size) != 0 || size != sizeof info)
    return std::nullopt;
  return info.at(static_cast<std::size_t>(field));
}

// A closed port answers with a reset, and a firewall's REJECT with ICMP. Both give ECONNREFUSED.
int connect_errno(int fd, TcpProfile profile) {
  int failed = 0;
  socklen_t size = sizeof failed;
  ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &failed, &size);
  const bool refused_link = failed == ECONNREFUSED && profile == TcpProfile::mesh_link;
  return refused_link && read_info(fd, InfoField::segs_in) == 0U ? EACCES : failed;
}

}  // namespace

// open → (close) flushing → (all written) waiting for the peer's end → gone
//      → (abort, error, end of grace) gone
struct TcpStream::State : std::enable_shared_from_this<State> {
  State(LoopContext& context, UniqueFd fd)
      : loop(context),
        socket(context.io),
        grace(context.io),
        local(local_endpoint(fd.value())),
        remote(remote_endpoint(fd.value())) {
    prepare(fd.value());
    socket.assign(tcp::v4(), fd.release());
    socket.non_blocking(true);
  }

  void wait_readable() {
    socket.async_wait(tcp::socket::wait_read, [self = shared_from_this()](ErrorCode failed) {
      if (!failed) self->read();
    });
  }

  void read() {
    for (int i = 0; i < kReadsPerTurn && socket.is_open(); ++i) {
      ErrorCode failed;
      const std::size_t n = socket.read_some(asio::buffer(loop.scratch), failed);
      if (failed == asio::error::would_block) break;
      if (failed) return end(stream_error(failed));
      if (!silent) handlers.on_data(ByteView(loop.scratch).first(n));
    }
    if (socket.is_open()) wait_readable();
  }

  Result<> write(ByteView bytes) {
    if (silent || !socket.is_open()) return {};
    if (queued() + bytes.size() > kWriteQueueMax) {
      return Error{Errc::too_large, 0, "the write queue is full"};
    }
    const bool idle = queued() == 0;
    append(queue, bytes);
    if (idle) flush();
    return {};
  }

  std::size_t queued() const { return queue.size() - written; }

  void flush() {
    ErrorCode failed;
    while (queued() != 0 && !failed) {
      written += socket.write_some(asio::buffer(queue.data() + written, queued()), failed);
    }
    if (failed && failed != asio::error::would_block) return end_later(stream_error(failed));
    if (queued() == 0) return on_flushed();
    // Moving the rest to the front is cheap only if it is the smaller part.
    if (written > queue.size() / 2) {
      queue.erase(queue.begin(), queue.begin() + static_cast<std::ptrdiff_t>(written));
      written = 0;
    }
    socket.async_wait(tcp::socket::wait_write, [self = shared_from_this()](ErrorCode broken) {
      if (!broken && self->socket.is_open()) self->flush();
    });
  }

  void on_flushed() {
    queue.clear();
    written = 0;
    if (queue.capacity() > kKeptQueueMemory) queue.shrink_to_fit();
    if (silent) {
      ErrorCode ignored;
      socket.shutdown(tcp::socket::shutdown_send, ignored);
      return;
    }
    if (drain_told) return;
    drain_told = true;
    asio::post(loop.io, [self = shared_from_this()] {
      self->drain_told = false;
      if (self->silent || self->queued() != 0 || !self->socket.is_open()) return;
      if (self->handlers.on_drained) self->handlers.on_drained();
    });
  }

  void close() {
    if (silent || !socket.is_open()) {
      silent = true;
      return;
    }
    silent = true;
    if (!started) wait_readable();  // to see the peer close
    if (queued() == 0) on_flushed();
    grace.expires_after(kCloseGrace);
    grace.async_wait([self = shared_from_this()](ErrorCode cancelled) {
      if (!cancelled) self->reset();
    });
  }

  void reset() {
    grace.cancel();
    ErrorCode ignored;
    socket.close(ignored);
  }

  void end(Error why) {
    reset();
    if (silent) return;
    silent = true;
    if (handlers.on_closed) handlers.on_closed(why);
  }

  // A new connection is faster than the wait for that timer.
  void end_if_stalled() {
    if (has_measured_an_outage(socket.native_handle()))
      end_later({Errc::refused, 0, "TCP has stalled after an outage; reconnecting"});
  }

  void end_later(Error why) {
    asio::post(loop.io, [self = shared_from_this(), why] { self->end(why); });
  }

  LoopContext& loop;
  tcp::socket socket;
  asio::steady_timer grace;
  Endpoint local, remote;
  // Kept until this is destroyed, since a handler may be running when the stream is.
  Handlers handlers;
  Bytes queue;
  std::size_t written = 0;  // of the queue's front
  bool started = false;
  bool silent = false;  // no more callbacks
  bool drain_told = false;
  bool asked_for_bbr = false;
  bool has_bbr = false;
  bool in_outage = false;  // it has asked for BBR, and the other end is silent
};

TcpStream::TcpStream(std::shared_ptr<State> state) : state_(std::move(state)) {}
TcpStream::~TcpStream() {
  state_->close();
}

void TcpStream::start(Handlers handlers) {
  ensure(!state_->started, "a stream is started once");
  state_->started = true;
  state_->handlers = std::move(handlers);
  state_->wait_readable();
}

Result<> TcpStream::write(ByteView bytes) {
  if (state_->in_outage) state_->end_if_stalled();
  return state_->write(bytes);
}
std::size_t TcpStream::queued() const {
  return state_->queued();
}

bool TcpStream::is_acknowledged() const {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(state_->socket.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         info.tcpi_retransmits == 0 && info.tcpi_probes == 0;
}

std::optional<Duration> TcpStream::min_round_trip() const {
  const auto time = read_info(state_->socket.native_handle(), InfoField::min_rtt);
  if (!time || *time == UINT32_MAX) return std::nullopt;
  return std::chrono::microseconds(*time);
}

void TcpStream::set_patient(bool patient) {
  const int fd = state_->socket.native_handle();
  set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, patient ? kUnansweredMaxPatient : kUnansweredMax);
  tcp_info info{};
  socklen_t size = sizeof info;
  if (patient || ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return;
  // Nothing cuts the kernel's back-off short, so a new connection is faster.
  if (info.tcpi_retransmits > 0 && std::chrono::microseconds(info.tcpi_rto) > kBackOffMax) {
    state_->end_later({Errc::refused, 0, "TCP has stalled during heavy packet loss; reconnecting"});
  }
}

void TcpStream::prefer_bbr() {
  if (std::exchange(state_->asked_for_bbr, true)) return;
  state_->has_bbr = set_congestion_control(state_->socket.native_handle(), "bbr");
}

void TcpStream::set_silent(bool silent) {
  if (!state_->asked_for_bbr) return;
  state_->in_outage = silent;
  state_->end_if_stalled();
  // Every kernel has Reno.
  if (state_->has_bbr)
    set_congestion_control(state_->socket.native_handle(), silent ? "reno" : "bbr");
}

void TcpStream::close() {
  state_->close();
}

void TcpStream::abort() {
  state_->silent = true;
  state_->reset();
}

Endpoint TcpStream::local() const {
  return state_->local;
}
Endpoint TcpStream::remote() const {
  return state_->remote;
}

struct TcpListener::State {
  std::shared_ptr<Acceptor> acceptor;
  Endpoint endpoint;
};

TcpListener::TcpListener(std::shared_ptr<State> state) : state_(std::move(state)) {}
TcpListener::~TcpListener() {
  state_->acceptor->stop();
}
Endpoint TcpListener::endpoint() const {
  return state_->endpoint;
}

Result<std::unique_ptr<TcpListener>> TcpListener::open(EventLoop& loop, Endpoint at,
                                                       OnAccept on_accept, TcpProfile profile,
                                                       SocketStore* store) {
  const int kept = store != nullptr ? store->duplicate(SOCK_STREAM, at) : -1;
  auto fd = kept >= 0 ? Result<UniqueFd>(UniqueFd(kept)) : listen_tcp(at);
  if (!fd) return fd.error();
  if (store != nullptr) store->keep(SOCK_STREAM, at, fd->value());
  apply(profile, fd->value());
  auto state = std::make_shared<State>();
  state->endpoint = local_endpoint(fd->value());
  LoopContext& context = loop.context();
  state->acceptor = std::make_shared<Acceptor>(
      context, std::move(*fd),
      Acceptor::Handlers{.ready = [] { return true; },
                         .on_accept =
                             [&context, on_accept = std::move(on_accept)](UniqueFd connection) {
                               on_accept(
                                   std::make_unique<TcpStream>(std::make_shared<TcpStream::State>(
                                       context, std::move(connection))));
                             }});
  state->acceptor->resume();
  return std::make_unique<TcpListener>(std::move(state));
}

namespace {

// One connection attempt.
struct Dialling : std::enable_shared_from_this<Dialling> {
  Dialling(LoopContext& context, UniqueFd fd) : socket(context.io), deadline(context.io) {
    socket.assign(tcp::v4(), fd.release());
  }

  tcp::socket socket;
  asio::steady_timer deadline;
};

}  // namespace

struct TcpConnector::State : std::enable_shared_from_this<State> {
  explicit State(EventLoop& event_loop) : loop(event_loop) {}

  Result<> begin(const Attempt& attempt, const std::shared_ptr<Dialling>& dialling, OnDone done);
  void finish(const std::shared_ptr<Dialling>& dialling, const OnDone& done, int sys_errno);

  EventLoop& loop;
  std::set<std::shared_ptr<Dialling>> under_way;
  bool gone = false;
};

Result<> TcpConnector::State::begin(const Attempt& attempt,
                                    const std::shared_ptr<Dialling>& dialling, OnDone done) {
  const int fd = dialling->socket.native_handle();
  apply(attempt.profile, fd);
  if (!attempt.from.ip.any() || attempt.from.port != 0) {
    // Delays the choice of the port until the destination is known: ports run out later.
    if (attempt.from.port == 0) set_option(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    if (auto bound = bind_socket(fd, attempt.from); !bound) return bound;
  }
  const SocketAddress to = to_socket_address(attempt.to);
  // A Unix socket is connected already.
  const int rc = to.family() == AF_UNIX ? 0 : ::connect(fd, to.get(), to.size);
  if (rc != 0 && errno != EINPROGRESS) return socket_error(errno, "cannot connect");
  under_way.insert(dialling);
  const auto shared_done = std::make_shared<OnDone>(std::move(done));
  dialling->deadline.expires_after(attempt.timeout);
  dialling->deadline.async_wait(
      [self = shared_from_this(), dialling, shared_done](ErrorCode cancelled) {
        if (!cancelled) self->finish(dialling, *shared_done, ETIMEDOUT);
      });
  dialling->socket.async_wait(tcp::socket::wait_write, [self = shared_from_this(), dialling,
                                                        shared_done, profile = attempt.profile](
                                                           ErrorCode cancelled) {
    if (cancelled || !dialling->socket.is_open()) return;
    self->finish(dialling, *shared_done, connect_errno(dialling->socket.native_handle(), profile));
  });
  return {};
}

void TcpConnector::State::finish(const std::shared_ptr<Dialling>& dialling, const OnDone& done,
                                 int sys_errno) {
  if (gone || under_way.erase(dialling) == 0) return;
  dialling->deadline.cancel();
  if (sys_errno != 0) {
    ErrorCode ignored;
    dialling->socket.close(ignored);
    done(socket_error(sys_errno, "cannot connect"));
    return;
  }
  UniqueFd fd(dialling->socket.release());
  done(std::make_unique<TcpStream>(
      std::make_shared<TcpStream::State>(loop.context(), std::move(fd))));
}

TcpConnector::TcpConnector(EventLoop& loop) : state_(std::make_shared<State>(loop)) {}

TcpConnector::~TcpConnector() {
  state_->gone = true;
  for (const auto& dialling : state_->under_way) {
    dialling->deadline.cancel();
    ErrorCode ignored;
    dialling->socket.close(ignored);
  }
  state_->under_way.clear();
}

void TcpConnector::connect(const Attempt& attempt, const OnDone& done) {
  const auto* path = std::get_if<UnixPath>(&attempt.to.where);
  auto fd = path != nullptr ? dial_unix(path->path)
                            : open_socket(SOCK_STREAM, to_socket_address(attempt.to).family());
  Result<> begun = fd ? Result<>() : Result<>(fd.error());
  if (fd) {
    auto dialling = std::make_shared<Dialling>(state_->loop.context(), std::move(*fd));
    begun = state_->begin(attempt, dialling, done);
  }
  if (begun) return;
  asio::post(state_->loop.context().io, [state = state_, done, why = begun.error()] {
    if (!state->gone) done(why);
  });
}

}  // namespace weft::io
